/**
 * What the nodes know of each other's limits: the memory budget of each store, which limits refuse work, and whether it uses the sessions
 * and the counts that only the engine holds. Each node announces them in one ephemeral entry. Its size is fixed, so it can still change
 * when the ephemeral entries are full.
 */
import { Inject, Injectable } from '@nestjs/common';
import { isObserver, type Incarnation } from '@nest-cluster/protocol';
import { Subject } from 'rxjs';
import {
  EphemeralEntries,
  type EphemeralSpace,
  type SeenEntry,
} from '../../channels/ephemeral/ephemeral-entries.js';
import type { Runtime } from '../../support/runtime.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../tokens.js';
import { ClusterWarnings } from './warnings.js';

/** The order is that of the flags in the entry. */
const LIMITS = ['store', 'registers', 'writes', 'ephemeral', 'messages', 'elections', 'schedules'] as const;
export type Limit = (typeof LIMITS)[number];

const REFUSED: Readonly<Record<Exclude<Limit, 'store'>, string>> = {
  registers: 'conditional entries, exact rate limits or locks: there are too many, or too many calls wait',
  writes:
    'writes: too many wait for their acknowledgements or for the engine (store.writesMax, or a quarter of the heap)',
  ephemeral: "members of groups and entries with lifetime 'node': no more fit",
  messages: 'messages or requests: too many wait for a slow node or handler, or for a leader',
  elections: 'elections by name: it is a candidate in too many',
  schedules: 'schedules: no more fit',
};

/** Time after its last refusal for which a limit counts as reached, in milliseconds. */
const REACHED_MS = 30_000;

/** The memory budget of a node's store. */
export interface NodeBudget {
  /** Name of the node. */
  readonly node: string;
  /** Its `store.bytesMax`. */
  readonly bytesMax: number;
}

@Injectable()
export class SharedLimits {
  /** Among the live members, because each of them holds the whole store. */
  smallest: NodeBudget;
  /** A budget or a reached limit of some node has changed. */
  readonly changes = new Subject<void>();
  private readonly own: NodeBudget;
  private readonly nodes = new Map<Incarnation, NodeBudget & { readonly flags: string }>();
  /** The limits that this node has reached, each with a function that says whether this still holds. */
  private readonly reached = new Map<Limit, () => boolean>();
  private readonly withoutRecords = new Set<Incarnation>();
  private readsRecords = false;
  private readonly withoutCounts = new Set<Incarnation>();
  private countsInEngine = false;
  private readonly space: EphemeralSpace;

  constructor(
    @Inject(RESOLVED_OPTIONS) { store }: ResolvedOptions,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.smallest = this.own = { node: 'this node', bytesMax: store.bytesMax };
    this.space = entries.space('limits', {
      written: (entry) => this.learn(entry),
      deleted: ({ node }) => {
        this.nodes.delete(node.incarnation);
        this.withoutRecords.delete(node.incarnation);
        this.withoutCounts.delete(node.incarnation);
        this.compare();
      },
      full: () => this.refused('ephemeral'),
    });
    this.announce();
  }

  /** Number of live members, at least 1. */
  get nodeCount(): number {
    return Math.max(1, this.nodes.size);
  }

  /** False while another live node, in any role, would not find a session that only the engine holds. */
  get allReadRecords(): boolean {
    return this.withoutRecords.size === 0;
  }

  announceRecords(readsRecords: boolean): void {
    if (readsRecords === this.readsRecords) return;
    this.readsRecords = readsRecords;
    this.announce();
  }

  /** False while another live node would count the requests of a client in the store. */
  get allCountInEngine(): boolean {
    return this.withoutCounts.size === 0;
  }

  announceCounts(countsInEngine: boolean): void {
    if (countsInEngine === this.countsInEngine) return;
    this.countsInEngine = countsInEngine;
    this.announce();
  }

  /** This node has refused work. `holds` can end the report early. */
  refused(limit: Limit, holds: () => boolean = () => true): void {
    const isNew = !this.reached.has(limit);
    const until = this.runtime.mono() + REACHED_MS;
    this.reached.set(limit, () => this.runtime.mono() < until && holds());
    if (!isNew) return;
    this.announce();
    this.changes.next();
  }

  /** True while `review` has reports of this node to end. */
  get hasReached(): boolean {
    return this.reached.size > 0;
  }

  /** Names of the nodes that have reached this limit. */
  nodesAt(limit: Limit): readonly string[] {
    const at = LIMITS.indexOf(limit);
    return [...this.nodes.values()].filter(({ flags }) => flags[at] === '1').map(({ node }) => node);
  }

  /** Ends the reports that no longer hold. */
  review(): void {
    const { size } = this.reached;
    for (const [limit, holds] of this.reached) if (!holds()) this.reached.delete(limit);
    if (this.reached.size < size) this.announce();
  }

  private announce(): void {
    this.space.write('', [
      this.own.bytesMax,
      LIMITS.map((limit) => Number(this.reached.has(limit))).join(''),
      Number(this.readsRecords),
      Number(this.countsInEngine),
    ]);
  }

  private learn({ node, value, isOwn }: SeenEntry): void {
    const content = value.peek();
    const [bytesMax, flags, readsRecords, countsInEngine]: readonly unknown[] = Array.isArray(content)
      ? content
      : [];
    if (readsRecords === 1 || isOwn) this.withoutRecords.delete(node.incarnation);
    else this.withoutRecords.add(node.incarnation);
    if (countsInEngine === 1 || isOwn) this.withoutCounts.delete(node.incarnation);
    else this.withoutCounts.add(node.incarnation);
    // A small tool must not stop the writes of the cluster (N8).
    if (typeof bytesMax !== 'number' || typeof flags !== 'string' || isObserver(node)) return;
    this.nodes.set(node.incarnation, { node: node.name, bytesMax, flags });
    this.compare();
    for (const [at, limit] of LIMITS.entries())
      if (limit !== 'store' && flags[at] === '1')
        this.warnings.raise('CLUSTER_LIMIT_REACHED', `${node.name} refuses ${REFUSED[limit]}`, {
          about: limit,
          holds: () => this.nodesAt(limit).length > 0,
        });
  }

  private compare(): void {
    this.smallest = this.own;
    for (const budget of this.nodes.values())
      if (budget.bytesMax < this.smallest.bytesMax) this.smallest = budget;
    this.changes.next();
  }
}
