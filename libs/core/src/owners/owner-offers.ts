/** What the nodes announce about their handlers of elections: which patterns they have, and where their work has failed. */
import { Inject, Injectable } from '@nestjs/common';
import type { NodeInfo } from '@nest-cluster/protocol';
import { Subject } from 'rxjs';
import {
  EphemeralEntries,
  type EphemeralSpace,
  type SeenEntry,
} from '../channels/ephemeral/ephemeral-entries.js';
import type { Runtime } from '../support/runtime.js';
import { keyMatcher } from '../support/key-pattern.js';
import { otherCandidates } from '../leadership/rank.js';
import { WorkHold } from '../leadership/work-hold.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';

/**
 * The subject of `pattern` and `spared` is a pattern. That of `handler` is a pattern and a label. That of `failed` and `cured` is the name
 * of an election, which is empty for the leader of the cluster.
 */
export type OfferKind = 'pattern' | 'handler' | 'failed' | 'cured' | 'spared';

/** The monotonic time at which the offer of each incarnation arrived. */
type Offerers = ReadonlyMap<string, number>;

const NOBODY: Offerers = new Map();

@Injectable()
export class OwnerOffers {
  /** Emits the kind of each new offer. */
  readonly changes = new Subject<OfferKind>();
  private readonly byKind = new Map<string, Map<string, Map<string, number>>>();
  private readonly matchers = new Map<string, (name: string) => boolean>();
  /** The keys that this node has written. */
  private readonly own = new Set<string>();
  private readonly ownHandlers: { readonly pattern: string; readonly label: string }[] = [];
  private readonly space: EphemeralSpace;
  private readonly mayLead: boolean;
  /** A thousand elections may ask in one turn. */
  private workers: readonly NodeInfo[] | undefined;

  constructor(
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(WorkHold) private readonly hold: WorkHold,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) { leadership, holdWork, role }: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.mayLead = leadership.candidate && !holdWork && role === 'member';
    this.space = entries.space('owners', {
      written: (entry) => this.add(entry),
      deleted: (entry) => this.remove(entry),
    });
  }

  /** The incarnation of this node. */
  get self(): string {
    return this.node.running?.plane.view().self.incarnation ?? '';
  }

  get hasHandlers(): boolean {
    return this.ownHandlers.length > 0;
  }

  addHandler(pattern: string, label: string): void {
    if (!this.mayLead) return;
    this.ownHandlers.push({ pattern, label });
    this.announce('handler', `${pattern}\n${label}`, true);
    this.announce('pattern', pattern, true);
  }

  announce(kind: OfferKind, subject: string, isOn: boolean): void {
    const key = `${kind}:${subject}`;
    if (isOn === this.own.has(key)) return;
    if (isOn) this.own.add(key);
    else this.own.delete(key);
    void attempt('announce what it does as a leader', () =>
      isOn ? this.space.write(key, true) : this.space.delete(key),
    );
  }

  listSubjects(kind: OfferKind): string[] {
    return [...(this.byKind.get(kind)?.keys() ?? [])];
  }

  listOfferers(kind: OfferKind, subject: string): Offerers {
    return this.byKind.get(kind)?.get(subject) ?? NOBODY;
  }

  /** The patterns of all nodes that match the name. */
  listPatterns(name: string): string[] {
    return this.listSubjects('pattern').filter((pattern) => this.matches(pattern, name));
  }

  hasOwnPattern(name: string): boolean {
    return this.ownHandlers.some(({ pattern }) => this.matches(pattern, name));
  }

  hasPattern(incarnation: string, name: string): boolean {
    return this.listPatterns(name).some((pattern) => this.listOfferers('pattern', pattern).has(incarnation));
  }

  /** Whether the other node has each of this node's handlers whose pattern matches the name. */
  hasOwnHandlers(incarnation: string, name: string): boolean {
    return this.ownHandlers.every(
      ({ pattern, label }) =>
        !this.matches(pattern, name) || this.listOfferers('handler', `${pattern}\n${label}`).has(incarnation),
    );
  }

  /** The started nodes that take work, including this one. */
  listWorkers(): readonly NodeInfo[] {
    if (this.workers !== undefined) return this.workers;
    const { running, isOpen, state } = this.node;
    if (!running?.data.isMember) return [];
    const { bus } = running.data;
    const others = otherCandidates(running).filter(
      (node) => !bus.isStarting(node) && !this.hold.holdsWork(node.incarnation),
    );
    this.runtime.turnEnd(() => (this.workers = undefined));
    const isWorker = this.mayLead && isOpen && state === 'member';
    return (this.workers = isWorker ? [running.plane.view().self, ...others] : others);
  }

  /** Whether another node with a pattern is still in its bootstrap hooks. */
  hasStartingCandidate(): boolean {
    const { running } = this.node;
    if (!running?.data.isMember) return false;
    const { bus } = running.data;
    const offerers = this.listSubjects('pattern').map((pattern) => this.listOfferers('pattern', pattern));
    return otherCandidates(running).some(
      (node) => bus.isStarting(node) && offerers.some((each) => each.has(node.incarnation)),
    );
  }

  /** The workers that should get elections with these patterns. A spared one does only if no other is left (L23). */
  listTakers(patterns: readonly string[]): readonly NodeInfo[] {
    const offers = (kind: OfferKind, { incarnation }: NodeInfo): boolean =>
      patterns.some((pattern) => this.listOfferers(kind, pattern).has(incarnation));
    const candidates = this.listWorkers().filter((node) => offers('pattern', node));
    const healthy = candidates.filter((node) => !offers('spared', node));
    return healthy.length > 0 ? healthy : candidates;
  }

  matches(pattern: string, name: string): boolean {
    return this.matchers.getOrInsertComputed(pattern, keyMatcher)(name);
  }

  private add({ node, key }: SeenEntry): void {
    const [kind, subject] = splitKey(key);
    this.byKind
      .getOrInsertComputed(kind, () => new Map())
      .getOrInsertComputed(subject, () => new Map())
      .set(node.incarnation, this.runtime.mono());
    this.changes.next(kind);
  }

  private remove({ node, key }: SeenEntry): void {
    const [kind, subject] = splitKey(key);
    const offerers = this.byKind.get(kind)?.get(subject);
    if (offerers?.delete(node.incarnation) !== true || offerers.size > 0) return;
    this.byKind.get(kind)?.delete(subject);
    if (kind === 'pattern') this.matchers.delete(subject);
  }
}

function splitKey(key: string): readonly [kind: OfferKind, subject: string] {
  const at = key.indexOf(':');
  return [key.slice(0, at) as OfferKind, key.slice(at + 1)];
}
