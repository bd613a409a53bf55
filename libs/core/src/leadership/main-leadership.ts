/** This node in the election of the cluster's leader, and the elections by name that it has entered. */
import { Inject, Injectable, Optional } from '@nestjs/common';
import { ClusterError, type LossReason, type Incarnation, type OpenRole } from '@nest-cluster/protocol';
import { Subject } from 'rxjs';
import { inCleanContext } from '../support/clean-context.js';
import { checkKey } from '../codecs/store-key.js';
import type {
  LeaderView,
  OwnLeadershipProvider,
  LeadershipSelf,
  OwnLeadershipListener,
} from '../backend/leadership-provider.js';
import { LeaderChangedEvent, LeadershipAcquiredEvent, LeadershipLostEvent } from './leadership-event.js';
import type { EventDispatcher, ListenerCall } from '../node/events/event-dispatcher.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { OWN_EVENTS, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { NamedLeadership } from './named-leadership.js';
import type { DeputyEvent } from './deputy-leadership.js';
import type { Deputation, Openings, Placing } from './owners.js';
import { isInsideWork } from './current-work.js';
import { leaderAnnounced } from './handover.js';
import { NodeLeadership } from './node-leadership.js';
import type { ElectionParts } from './term-keeper.js';
import { StartGate } from '../node/start-gate.js';
import { SharedLimits } from '../node/warnings/shared-limits.js';
import { LocalNode } from '../node/local-node.js';

/** An election by name. */
export interface ElectionStatus {
  /** Name of the election. */
  readonly name: string;
  /** Its leader, as far as this node knows; null if there is none. */
  readonly leader: LeaderView | null;
  /** True while this node leads it. */
  readonly isLeader: boolean;
}

/** The elections by name of one incarnation. */
export interface Candidacies {
  enter(election: NamedLeadership): void;
  leaders(): ReadonlyMap<string, LeaderView | null>;
}

export interface TimerCalls {
  /** Passes a call on to the leader. Returns undefined if the method has no timer. `hasCaller`: the caller gets the promise. */
  askForRun(instance: object, method: object, hasCaller: boolean): Promise<void> | undefined;
  /** This node is about to run a call. Returns false if another replica has made it already. */
  admitCall(instance: object, method: object, isPlain: boolean, election: NodeLeadership): boolean;
}

/** Longest name of an election, in bytes of UTF-8. */
export const NAME_BYTES_MAX = 256;
/** Maximum number of elections in which one node is a candidate. */
const ELECTIONS_MAX = 1_000;
/** These systems take small batches or none, and hundreds of elections would starve the cluster's own requests (L17). */
const OVER_HTTP = { systems: ['etcd', 'etcd-lease', 'kubernetes-lease'], electionsMax: 100 };

/** Whether an election with this name can be open. */
export function isElectionName(name: string): boolean {
  return (
    name !== '' && !name.includes('*') && name.isWellFormed() && Buffer.byteLength(name) <= NAME_BYTES_MAX
  );
}

@Injectable()
export class MainLeadership extends NodeLeadership {
  /** The elections in which this node is a candidate, by name. */
  readonly entered = new Map<string, NamedLeadership>();
  /** The elections that a decorator names. */
  readonly declared = new Set<string>();
  /** Emits an election when this node has left it, and its work has ended. */
  readonly departures = new Subject<NamedLeadership>();
  /** The elections that this node is leaving. Each promise resolves when it has. */
  private readonly leaving = new Map<NamedLeadership, Promise<void>>();
  /** Takes the direct calls of the methods of timers. A fake has none. */
  readonly runRequests: TimerCalls | undefined;
  /** A fake has neither. */
  readonly openings: Openings | undefined;
  readonly placing: Placing | undefined;
  readonly deputation: Deputation | undefined;
  /** Emits the start and the end of each term of this node as a deputy. */
  readonly deputyEvents = new Subject<DeputyEvent>();
  readonly electionsMax: number;
  private candidacies: Candidacies | undefined;
  /** This node was the leader when its shutdown began. */
  private handsOver = false;

  constructor(
    @Inject(OWN_EVENTS) events: EventDispatcher,
    @Inject(RUNTIME) runtime: Runtime = NODE_RUNTIME,
    @Optional() @Inject(LocalNode) private readonly node?: LocalNode,
    @Optional() @Inject(SharedLimits) private readonly sharedLimits?: SharedLimits,
    @Optional() @Inject(RESOLVED_OPTIONS) options?: ResolvedOptions,
  ) {
    super({
      events,
      runtime,
      gate: node?.gate ?? new StartGate(runtime),
      ...(options && readParts(options, node)),
    });
    const isOverHttp = options !== undefined && OVER_HTTP.systems.includes(findSystem(options));
    this.electionsMax = isOverHttp ? OVER_HTTP.electionsMax : ELECTIONS_MAX;
  }

  /** These collaborators need the store and the bus, which need the leadership, so they register when Nest creates them. */
  register(
    later: Partial<Pick<MainLeadership, 'runRequests' | 'openings' | 'placing' | 'deputation'>>,
  ): void {
    Object.assign(this, later);
  }

  /** True while this node holds the lease. Inside a method that it runs for a leader which lacks it, the answer is about that term. */
  override isLeader(): boolean {
    return super.isLeader() || (!this.isOwnQuestion && this.deputation?.findCurrent()?.isLeader() === true);
  }

  override get token(): number {
    return this.deputation?.findCurrent()?.token ?? super.token;
  }

  override get signal(): AbortSignal {
    return this.deputation?.findCurrent()?.signal ?? super.signal;
  }

  override runAsLeader<Result>(
    work: (signal: AbortSignal, token: number) => Promise<Result> | Result,
  ): Promise<Awaited<Result>> {
    const deputy = this.hasLease ? undefined : this.deputation?.findCurrent();
    return deputy?.runAsLeader(work) ?? super.runAsLeader(work);
  }

  /** This node leaves, and no other can become the leader, so nothing waits for one (N6). */
  get isLeavingWithoutLeader(): boolean {
    const { node } = this;
    if (node === undefined || node.state === 'member') return false;
    return this.candidacy.keepsLease || (this.leader === null && node.running?.plane.view().state === 'red');
  }

  election(name: string): NamedLeadership {
    const known = this.findCurrent(name);
    if (known !== undefined) return known;
    checkKey(name, NAME_BYTES_MAX);
    const leaving = this.findLeaving(name);
    if (leaving?.isClosed) return leaving;
    const election = this.createElection(name);
    election.isClosed = this.openings?.refusesEntry(election) ?? false;
    if (election.isClosed) return election;
    this.checkRoom(0);
    this.addElection(election);
    return election;
  }

  listOpenElections(): ElectionStatus[] {
    return this.elections().filter(({ name }) => this.entered.get(name)?.openingId !== undefined);
  }

  peekElection(name: string): ElectionStatus | undefined {
    const election = this.entered.get(name);
    if (election !== undefined) return { name, leader: election.leader, isLeader: election.isLeading };
    const leaders = this.openings?.isClosed(name) ? undefined : this.candidacies?.leaders();
    return leaders?.has(name) ? { name, leader: leaders.get(name) ?? null, isLeader: false } : undefined;
  }

  elections(): ElectionStatus[] {
    const known = new Map(
      [...(this.candidacies?.leaders() ?? [])].filter(([name]) => !this.openings?.isClosed(name)),
    );
    for (const [name, { leader }] of this.entered) known.set(name, leader);
    const leaders = [...known].sort(([one], [other]) => (one < other ? -1 : 1));
    return leaders.map(([name, leader]) => ({
      name,
      leader,
      isLeader: this.entered.get(name)?.isLeading ?? false,
    }));
  }

  /** `pending`: the number of further elections that are being opened. */
  checkRoom(pending: number): void {
    if (this.entered.size + pending < this.electionsMax) return;
    this.sharedLimits?.refused('elections');
    throw new ClusterError(
      'CLUSTER_BUSY',
      `this node is a candidate in ${this.electionsMax} elections already; call leaveElection() or closeElection() for those that it no longer needs`,
    );
  }

  createElection(name: string, role?: OpenRole): NamedLeadership {
    return new NamedLeadership(name, this.parts, role);
  }

  addElection(election: NamedLeadership): void {
    this.entered.set(election.election, election);
    this.enter(election);
  }

  /** Ends this node's candidacy. The owner of a closed election first finishes its calls. */
  removeElection(name: string): void {
    const election = this.entered.get(name);
    if (election === undefined || this.leaving.has(election)) return;
    let resolve = (): void => undefined;
    this.leaving.set(election, new Promise((settle) => (resolve = settle)));
    // The listeners of the signal run now, and must still find the election.
    const withdrawn = election.isClosed
      ? inCleanContext(() =>
          election.finishCalls(Infinity).then(() => election.withdraw('the election was closed')),
        )
      : election.withdraw('it has left the election');
    this.entered.delete(name);
    void withdrawn
      .finally(() => {
        this.leaving.delete(election);
        this.departures.next(election);
        const next = this.entered.get(name);
        if (next !== undefined && !next.isStarted) this.enter(next);
      })
      .catch((error: unknown) => this.reportError(error))
      .then(resolve);
  }

  /** Resolves when the work of the elections with this name that this node has left has ended, or at once inside that work. */
  async awaitDeparture(name: string): Promise<void> {
    const leaving = [...this.leaving].filter(([each]) => each.election === name);
    if (!leaving.some(([each]) => isInsideWork(each))) await Promise.all(leaving.map(([, left]) => left));
  }

  /** The elections that this node has entered, or is still leaving. */
  listHeld(): NamedLeadership[] {
    return [...this.leaving.keys(), ...this.entered.values()];
  }

  /** The election that the current call means. Work that cleans up means its own, and must not enter it again. */
  findCurrent(name: string): NamedLeadership | undefined {
    const leaving = this.leaving.size === 0 ? undefined : this.findLeaving(name);
    return leaving && isInsideWork(leaving) ? leaving : this.entered.get(name);
  }

  /** The election that has the terms of this name now. Enters none. */
  findElection(name: string): NamedLeadership | undefined {
    return this.findLeaving(name) ?? this.entered.get(name);
  }

  override start(
    provider: OwnLeadershipProvider,
    self: LeadershipSelf,
    listed?: OwnLeadershipListener['listed'],
  ): Promise<void> {
    this.handsOver = false;
    return super.start(provider, self, listed);
  }

  startElections(candidacies: Candidacies): void {
    this.candidacies = candidacies;
    for (const election of this.entered.values()) this.enter(election);
  }

  async stopElections(): Promise<void> {
    this.candidacies = undefined;
    await Promise.all(this.listHeld().map((election) => election.stop()));
  }

  override endLeaderWork(timeoutMs: number): Promise<void> {
    this.handsOver = this.hasLease;
    return super.endLeaderWork(timeoutMs);
  }

  /** Resolves when another node is known to lead, or after a short timeout (L6). */
  async successorKnown(): Promise<void> {
    if (!this.handsOver || this.leader !== null) return;
    await leaderAnnounced(this.events, this.runtime);
  }

  /** The work of the last candidacy must end first, because a lease does not keep two of one node apart (L4). */
  private enter(election: NamedLeadership): void {
    if (this.findLeaving(election.election) === undefined) this.candidacies?.enter(election);
  }

  private findLeaving(name: string): NamedLeadership | undefined {
    for (const each of this.leaving.keys()) if (each.election === name) return each;
    return undefined;
  }

  protected override reportAcquired(token: number, signal: AbortSignal, call: ListenerCall): void {
    this.logger.log(`this node leads (token ${token})`);
    this.events.emit(new LeadershipAcquiredEvent(token, signal, this.runtime.wall()), call);
  }

  protected override reportLost(token: number, reason: LossReason, cause: string, call?: ListenerCall): void {
    this.logger.log(`this node no longer leads the cluster (token ${token}): ${cause}`);
    this.events.emit(new LeadershipLostEvent(token, reason, this.runtime.wall()), call);
  }

  protected override reportError(error: unknown): void {
    this.events.emitFailure(error, 'leaderWork', 'leader work');
  }

  protected override reportLeader(leader: LeaderView | null, previous: LeaderView | null): void {
    this.node?.running?.data.leads?.(leader?.incarnation as Incarnation | undefined, leader?.token ?? 0);
    // `reportAcquired` has logged that this node leads.
    if (!this.candidacy.isEnding && !this.isLeading) {
      this.logger.log(
        leader === null ? 'there is no leader' : `${leader.name} leads (token ${leader.token})`,
      );
    }
    this.events.emit(new LeaderChangedEvent(leader, previous, this.runtime.wall()));
  }
}

/** The name of the system that keeps the lease; empty if the nodes do. */
function findSystem({ engine, leadershipProvider }: ResolvedOptions): string {
  return (engine ?? leadershipProvider)?.name ?? '';
}

function readParts(options: ResolvedOptions, node: LocalNode | undefined): Partial<ElectionParts> {
  const expectsOne = (): boolean => node?.running?.plane.view().expected === 1;
  return {
    holdsWork: options.holdWork,
    // During a failover between hosts, a quick refusal lets the client try another node.
    patienceMs: (isFirst) =>
      isFirst || options.singleHost || expectsOne() ? options.store.writeTimeoutMs : 0,
    // Another system may give the lease to a node that this one does not see.
    isAlone: () => findSystem(options) === '' && expectsOne(),
  };
}
