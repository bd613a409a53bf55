/** Exchanges the offers of all nodes in ephemeral entries, and gives `placeJob()` its view of the cluster (C6). */
import { Inject, Injectable } from '@nestjs/common';
import {
  findPredecessor,
  isObserver,
  listRunners,
  placeJob,
  type JobOffer,
  type KnownJob,
  type NodeInfo,
  type NodeOffer,
  type Placement,
  type PlacementRequest,
  type PlacementView,
  type RunHandover,
} from '@nest-cluster/protocol';
import {
  EphemeralEntries,
  type EphemeralSpace,
  type SeenEntry,
} from '../../channels/ephemeral/ephemeral-entries.js';
import type { Runtime } from '../../support/runtime.js';
import { isRecord } from '../../support/unknown-value.js';
import type { MainLeadership } from '../../leadership/main-leadership.js';
import { LocalNode } from '../../node/local-node.js';
import { kindOfNode } from '../../options/node-address.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { RecordCache } from '../storing/record-cache.js';
import { idOf, isScheduleKey } from '../storing/keys-and-encoding.js';

/** The entry which says that a node has announced all its methods. */
const COMPLETE = '';
/** The value of that entry. A node of 0.9.0 warns of an outdated release unless it is a text. */
const VERSION = '0.4';
/** Time for the youngest node to claim the runs of one that has left, in milliseconds. It outlasts the election of a leader. */
const HANDOVER_MS = 30_000;
/** Jobs wait so long for the bootstrap hooks of the leader, which may migrate their data, in milliseconds. */
const START_MS = 30_000;

@Injectable()
export class JobPlacement {
  private readonly listeners: ((method: string | undefined) => void)[] = [];
  /** The offers of all nodes, by the key of the method. */
  private readonly offers = new Map<string, readonly NodeOffer[]>();
  private readonly handovers = new Map<string, RunHandover & { readonly until: number }>();
  /** The incarnations that have the entry `COMPLETE`. */
  private readonly complete = new Set<string>();
  private readonly space: EphemeralSpace;

  constructor(
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {
    this.space = entries.space('jobs', {
      written: (entry) => this.updateOffers(entry, entry.value.peek()),
      deleted: (entry) => this.updateOffers(entry, undefined),
    });
    records.index.registerPlacement({
      listRunners: (method) => this.listRunners(method),
      hasHandlers: () => this.offers.keys().some(isScheduleKey),
      hasKeys: (method) => this.offersOf(method).some(({ hasKeys }) => hasKeys),
    });
  }

  /** Calls `changed` when an offer changes. Its argument is undefined if the change concerns all methods. */
  subscribe(changed: (method: string | undefined) => void): void {
    this.listeners.push(changed);
  }

  offer(method: string, offer: JobOffer): void {
    const { declaredBase } = this.options;
    this.space.write(method, declaredBase ? { ...offer, declaredBase } : offer);
  }

  completeOffers(): void {
    this.space.write(COMPLETE, VERSION);
  }

  /** Whether the given node has announced all its methods. */
  knows(incarnation: string): boolean {
    return this.complete.has(incarnation);
  }

  methods(): Iterable<string> {
    return this.offers.keys();
  }

  offersOf(method: string): readonly NodeOffer[] {
    return this.offers.get(method) ?? [];
  }

  /** Whether a node has a method with this name, and not only with this former name. */
  isOffered(method: string): boolean {
    return this.offersOf(method).some(({ isFormer }) => !isFormer);
  }

  /** The key of the record of a job, also if this node lacks the job. */
  findRecordKey(method: string): string {
    return this.records.findKey(
      method,
      this.offersOf(method).flatMap(({ formerKeys = [] }) => formerKeys),
    );
  }

  describeJob(key: string): KnownJob {
    return { key, offers: this.offersOf(key), record: this.records.readable(key) };
  }

  findPredecessor(key: string): string | undefined {
    return isScheduleKey(key)
      ? undefined
      : findPredecessor(this.describeJob(key), this.listJobs(), this.runtime.wall());
  }

  findPlacement(request: PlacementRequest): Placement {
    return placeJob(request, this.viewOf(request.key));
  }

  /** The names of the nodes that take the schedules of a handler now. */
  listRunners(key: string): string[] {
    return listRunners(key, this.viewOf(key))
      .map(({ name }): string => name)
      .sort();
  }

  private viewOf(key: string): PlacementView {
    const offers = this.offersOf(key);
    const incarnation = this.leadership.leader?.incarnation;
    const mayOffer = !isScheduleKey(key) && !this.knows(incarnation ?? '');
    const isLate = offers.some(({ node }) => node.incarnation === incarnation && this.startsSlowly(node));
    const handover = this.handovers.get(key);
    return {
      offers,
      leader: incarnation === undefined ? null : { incarnation, mayOffer, isLate },
      handover: handover && handover.until > this.runtime.mono() ? handover : undefined,
      hasPredecessor: this.findPredecessor(key) !== undefined,
    };
  }

  private *listJobs(): Iterable<KnownJob> {
    for (const key of this.offers.keys()) yield this.describeJob(key);
  }

  private startsSlowly(node: NodeInfo): boolean {
    const data = this.node.running?.data;
    return (
      data?.isMember === true && data.bus.isStarting(node) && node.startedAt < this.runtime.wall() - START_MS
    );
  }

  private updateOffers({ node, key }: SeenEntry, value: unknown): void {
    if (key === COMPLETE) {
      if (value === undefined) this.complete.delete(node.incarnation);
      else this.complete.add(node.incarnation);
    } else if (!isObserver(node)) {
      const before = this.offersOf(key).find((offer) => offer.node.incarnation === node.incarnation);
      const offers = this.offersOf(key).filter((offer) => offer !== before);
      if (isOffer(value))
        offers.push({
          ...value,
          node,
          base: kindOfNode(node.name, value.declaredBase),
          isNamed: value.label !== `${idOf(key)}()`,
        });
      else if (before?.hasRuns) {
        const witnesses = new Set(offers.map((offer): string => offer.node.incarnation));
        const until = this.runtime.mono() + HANDOVER_MS;
        this.handovers.set(key, { witnesses, stoodIn: before.stoodIn === true, until });
      }
      if (offers.length > 0) this.offers.set(key, offers);
      else for (const map of [this.offers, this.handovers]) map.delete(key);
    }
    for (const changed of this.listeners) changed(key === COMPLETE ? undefined : key);
    this.node.gate.review();
  }
}

function isOffer(value: unknown): value is JobOffer {
  return (
    isRecord(value) &&
    ['label', 'expression', 'timeZone', 'state'].every((name) => typeof value[name] === 'string')
  );
}
