/** Which nodes have which jobs and handlers, and which of them runs each (C6). Each node announces its own in ephemeral entries. */
import { Inject, Injectable } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { isObserver, runnerOf, type NodeInfo } from '@nest-cluster/protocol';
import { EphemeralEntries, type EphemeralSpace, type SeenEntry } from '../../../planes/index.js';
import type { Runtime } from '../../../ports/runtime.js';
import { isRecord } from '../../../ports/unknown-value.js';
import type { ClusterLeadership } from '../../leadership/cluster-leadership.js';
import { LocalNode } from '../../node/local-node.js';
import { OWN_LEADERSHIP, RUNTIME } from '../../tokens.js';
import { JobHeirs } from './job-heirs.js';
import {
  findNamesakes,
  firstStartOf,
  looksAlike,
  mayReplace,
  ROLLING_MS,
  type NodeOffer,
  type Offer,
} from './job-identity.js';
import { JobRecords } from '../storing/job-records.js';
import { hashLaunch } from './node-kinds.js';
import { idOf, isScheduleKey } from '../storing/records.js';

/**
 * The entry which says that a node has announced all its methods. Its value is the last time at which the node saw another one with one
 * of its jobs go, or 0. Nodes of version 0.2 write `true`, and those of version 0.1 announce nothing.
 */
const COMPLETE = '';
/** Minimum interval of changes of that time, in milliseconds. */
const NOTE_MS = 60_000;
/** Jobs wait so long for the bootstrap hooks of the leader, which may migrate their data, in milliseconds. */
const START_MS = 30_000;

@Injectable()
export class JobPlacement {
  private readonly listeners: ((method: string | undefined) => void)[] = [];
  /** By the key of the method, and by incarnation. */
  private readonly offers = new Map<string, Map<string, NodeOffer>>();
  /** The values of the entries `COMPLETE`, by incarnation. */
  private readonly complete = new Map<string, unknown>();
  /** The keys of the jobs of this node. */
  private readonly own = new Set<string>();
  private isComplete = false;
  private peerLeftAt = 0;
  private launch: number | undefined;
  private readonly space: EphemeralSpace;
  private readonly heirs: JobHeirs;

  constructor(
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(JobRecords) private readonly records: JobRecords,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(HttpAdapterHost) private readonly http: HttpAdapterHost,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.heirs = new JobHeirs(runtime);
    this.space = entries.space('jobs', {
      written: (entry) => this.learn(entry, entry.value.peek()),
      deleted: (entry) => {
        this.learn(entry, undefined);
        if (node.state === 'member' && this.own.has(entry.key)) this.notePeerLeft();
      },
    });
  }

  /** The method is undefined if the change concerns all. */
  subscribe(changed: (method: string | undefined) => void): void {
    this.listeners.push(changed);
  }

  offer(method: string, offer: Offer): void {
    if (isScheduleKey(method)) return this.space.write(method, offer);
    this.own.add(method);
    // A testing module gets its adapter after its providers were made.
    this.launch ??= hashLaunch(process.argv, Boolean(this.http.httpAdapter));
    this.space.write(method, { ...offer, launch: this.launch });
  }

  completeOffers(): void {
    this.isComplete = true;
    this.space.write(COMPLETE, this.peerLeftAt);
  }

  /** Whether the methods of this node are known. */
  knows(incarnation: string): boolean {
    return this.complete.has(incarnation);
  }

  methods(): Iterable<string> {
    return this.offers.keys();
  }

  offersOf(method: string): readonly NodeOffer[] {
    return [...(this.offers.get(method)?.values() ?? [])];
  }

  /** Whether a node has a method with this name, and not only with this former name. */
  isOffered(method: string): boolean {
    return this.offersOf(method).some(({ isFormer }) => !isFormer);
  }

  /** The keys of the methods that this incarnation has, and has not disabled. */
  listEnabled(incarnation: string): string[] {
    const isEnabled = (offer?: Offer): boolean => offer !== undefined && offer.state !== 'disabled';
    return [...this.offers].filter(([, offers]) => isEnabled(offers.get(incarnation))).map(([key]) => key);
  }

  /** The key of the record of a job, also if this node lacks the job. */
  findRecordKey(method: string): string {
    return this.records.findKey(
      method,
      this.offersOf(method).flatMap(({ formerKeys = [] }) => formerKeys),
    );
  }

  /** The name of a node of version 0.2 that may run this method. */
  findOldNode(method: string): string | undefined {
    return this.offersOf(method).find(
      ({ node, state }) => state !== 'disabled' && this.complete.get(node.incarnation) === true,
    )?.node.name;
  }

  findNamesakes(method: string): readonly NodeOffer[] | undefined {
    return findNamesakes(this.offersOf(method), this.runtime.wall());
  }

  /** The job of the leader that a deploy is renaming to or from this one, without `formerNames`. Only the leader's version runs. */
  findLookalike(method: string): string | undefined {
    const leader = this.leadership.leader?.incarnation ?? '';
    const [other] = this.offersOf(method);
    if (other === undefined || other.isFormer || this.offers.get(method)?.has(leader)) return undefined;
    for (const [key, offers] of this.offers) {
      const own = offers.get(leader);
      if (own === undefined || own.isFormer || own.state === 'disabled' || offers.has(other.node.incarnation))
        continue;
      const isNamed = `${idOf(key)}()` !== own.label || `${idOf(method)}()` !== other.label;
      if (looksAlike(own, other, isNamed) && (this.replaces(key, method) || this.replaces(method, key)))
        return key;
    }
    return undefined;
  }

  /** The incarnation that runs a method without `@LeaderOnly()`. */
  runnerOf(method: string): string | undefined {
    const { leader } = this.leadership;
    const ready = this.offersOf(method).filter(({ state }) => state === 'open');
    const led = leader && {
      incarnation: leader.incarnation,
      hasJob: this.mayHave(leader.incarnation, method),
    };
    const usual = runnerOf(
      method,
      led,
      ready.map(({ node }) => node.incarnation),
    );
    if (led === null) return usual;
    return (
      (led.hasJob ? this.findHeirOfStandIn(method, led.incarnation) : this.findHeir(method, usual)) ?? usual
    );
  }

  /**
   * The incarnation that takes the runs of a stand-in although the leader has the method, because a deploy may stop that leader next
   * (C14). Other runs stay with the lease, because their code may need it.
   */
  findHeirOfStandIn(method: string, leader: string): string | undefined {
    const isOpen = this.offers.get(method)?.get(leader)?.state === 'open';
    return isOpen && this.heirs.isFromStandIn(method, this.offersOf(method))
      ? this.findHeir(method, leader)
      : undefined;
  }

  /** The incarnation that takes the runs which a shutdown hands over now. Nodes of version 0.2 would not leave them to it. */
  findHeir(method: string, usual?: string): string | undefined {
    const heir = this.heirs.findHeir(method, this.offersOf(method), usual);
    return heir !== undefined && this.findOldNode(method) === undefined ? heir : undefined;
  }

  private mayHave(leader: string, method: string): boolean {
    const offer = this.offers.get(method)?.get(leader);
    if (offer !== undefined) return offer.state !== 'disabled' && !this.startsSlowly(offer.node);
    if (isScheduleKey(method)) return false;
    return !this.knows(leader) || this.findLookalike(method) !== undefined;
  }

  /** Such a leader keeps its lease for its leader work, but other nodes run its jobs (L7). */
  private startsSlowly(node: NodeInfo): boolean {
    const data = this.node.running?.data;
    return (
      data?.isMember === true && data.bus.isStarting(node) && node.startedAt < this.runtime.wall() - START_MS
    );
  }

  /** The newer job came with its nodes, these are younger than all with the older job, and one of those has gone. */
  private replaces(newer: string, older: string): boolean {
    const [newOffers, oldOffers] = [this.offersOf(newer), this.offersOf(older)];
    const now = this.runtime.wall();
    const record = this.records.readable(newer);
    return (
      (record === undefined || (record.createdAt ?? 0) >= firstStartOf(newOffers)) &&
      mayReplace(newOffers, oldOffers, now) &&
      oldOffers.some(({ node }) => {
        const leftAt = this.complete.get(node.incarnation);
        return typeof leftAt !== 'number' || leftAt > now - ROLLING_MS;
      })
    );
  }

  /** A node that starts later cannot see this itself. The write waits, because entries are changing now. */
  private notePeerLeft(): void {
    const now = this.runtime.wall();
    if (now < this.peerLeftAt + NOTE_MS) return;
    this.peerLeftAt = now;
    if (this.isComplete) this.runtime.turnEnd(() => this.completeOffers());
  }

  private learn({ node, key }: SeenEntry, value: unknown): void {
    if (key === COMPLETE) {
      if (value === undefined) this.complete.delete(node.incarnation);
      else this.complete.set(node.incarnation, value);
    } else if (!isObserver(node)) {
      const offers = this.offers.get(key) ?? new Map<string, NodeOffer>();
      const before = offers.get(node.incarnation);
      if (isOffer(value)) offers.set(node.incarnation, { ...value, node });
      else offers.delete(node.incarnation);
      if (value === undefined && before?.hasRuns)
        this.heirs.noteGone(key, [...offers.values()], before.stoodIn === true);
      if (offers.size > 0) this.offers.set(key, offers);
      else this.offers.delete(key);
    }
    for (const changed of this.listeners) changed(key === COMPLETE ? undefined : key);
  }
}

function isOffer(value: unknown): value is Offer {
  return (
    isRecord(value) &&
    ['label', 'expression', 'timeZone', 'state'].every((name) => typeof value[name] === 'string')
  );
}
