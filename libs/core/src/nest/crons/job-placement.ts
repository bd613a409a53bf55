/** Which nodes have which jobs and handlers, and which of them runs each (C6). Each node announces its own in ephemeral entries. */
import { Inject, Injectable } from '@nestjs/common';
import { isObserver, runnerOf, type NodeInfo } from '@nest-cluster/protocol';
import { EphemeralEntries, type EphemeralSpace, type SeenEntry } from '../../planes/index.js';
import type { Runtime } from '../../ports/runtime.js';
import { isRecord } from '../../ports/unknown-value.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { OWN_LEADERSHIP, RUNTIME } from '../tokens.js';
import { isScheduleKey } from './records.js';

/** What a node announces about one of its methods. */
export interface Offer {
  /** Class and method. */
  readonly label: string;
  /** Empty for a handler. */
  readonly expression: string;
  readonly timeZone: string;
  /** `closed`: the node starts or shuts down. */
  readonly state: 'open' | 'closed' | 'disabled';
}

export interface NodeOffer extends Offer {
  readonly node: NodeInfo;
}

/** The entry which says that a node has announced all its methods. Nodes of version 0.1 announce nothing. */
const COMPLETE = '';
/** Two jobs that look alike are different ones if their nodes have run side by side for so long, in milliseconds. */
const ROLLING_MS = 600_000;

@Injectable()
export class JobPlacement {
  private readonly listeners: ((method: string | undefined) => void)[] = [];
  /** By the key of the method, and by incarnation. */
  private readonly offers = new Map<string, Map<string, NodeOffer>>();
  private readonly complete = new Set<string>();
  private readonly space: EphemeralSpace;

  constructor(
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.space = entries.space('jobs', {
      written: (entry) => this.learn(entry, entry.value.peek()),
      deleted: (entry) => this.learn(entry, undefined),
    });
  }

  /** The method is undefined if the change concerns all. */
  subscribe(changed: (method: string | undefined) => void): void {
    this.listeners.push(changed);
  }

  offer(method: string, offer: Offer): void {
    this.space.write(method, offer);
  }

  completeOffers(): void {
    this.space.write(COMPLETE, true);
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

  /** The incarnation that runs a method without `@LeaderOnly()`. */
  runnerOf(method: string): string | undefined {
    const { leader } = this.leadership;
    const ready = this.offersOf(method).filter(({ state }) => state === 'open');
    return runnerOf(
      method,
      leader && { incarnation: leader.incarnation, hasJob: this.mayHave(leader.incarnation, method, ready) },
      ready.map(({ node }) => node.incarnation),
    );
  }

  private mayHave(leader: string, method: string, [other]: readonly NodeOffer[]): boolean {
    const offer = this.offers.get(method)?.get(leader);
    if (offer !== undefined) return offer.state !== 'disabled';
    if (isScheduleKey(method)) return false;
    if (!this.knows(leader)) return true;
    // While a rolling update renames a job, its ticks must not run under both names.
    return [...this.offers.values()].some((offers) => {
      const own = offers.get(leader);
      if (own === undefined || other === undefined || offers.has(other.node.incarnation)) return false;
      const isRolling = Math.max(own.node.startedAt, other.node.startedAt) > this.runtime.wall() - ROLLING_MS;
      return isRolling && isSameWork(own, other);
    });
  }

  private learn({ node, key }: SeenEntry, value: unknown): void {
    if (key === COMPLETE) {
      if (value === undefined) this.complete.delete(node.incarnation);
      else this.complete.add(node.incarnation);
    } else if (!isObserver(node)) {
      const offers = this.offers.get(key) ?? new Map<string, NodeOffer>();
      if (isOffer(value)) offers.set(node.incarnation, { ...value, node });
      else offers.delete(node.incarnation);
      if (offers.size > 0) this.offers.set(key, offers);
      else this.offers.delete(key);
    }
    for (const changed of this.listeners) changed(key === COMPLETE ? undefined : key);
  }
}

/** The method may have been renamed too, so only the classes are compared. */
function isSameWork(one: Offer, other: Offer): boolean {
  return (
    one.state !== 'disabled' &&
    one.label.split('.')[0] === other.label.split('.')[0] &&
    one.expression === other.expression &&
    one.timeZone === other.timeZone
  );
}

function isOffer(value: unknown): value is Offer {
  return (
    isRecord(value) &&
    ['label', 'expression', 'timeZone', 'state'].every((name) => typeof value[name] === 'string')
  );
}
