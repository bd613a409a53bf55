/**
 * Decides when a node is ready (S7). A joining node copies the store of one ready peer, and then catches up with all other
 * reachable ready peers. If there is no ready peer, a quorum of joining voters starts a store together. A single node starts a
 * store if it is a quorum, or if neither `size` nor voters are configured.
 *
 * After a stop of all nodes, the quorum must have loaded its disks. An empty disk may have lost a write, and does not count (R2).
 *
 *   state        ready peer in reach    source gone or failed    source copied     all goals reached    may begin
 *   discovering  copying                                                                                ready
 *   copying                             discovering              catchingUp
 *   catchingUp                                                                     ready
 *   ready
 */
import { homeOf } from '../../directory.js';
import { invariant } from '../../error.js';
import type { Holders } from '../../machine.js';
import type { Incarnation } from '../../node.js';
import type { Core } from '../core.js';
import type { SideMarks } from '../partitions/side-marks.js';
import type { VersionVector } from '../state/version-vector.js';
import type { ClockExchange } from './clock-exchange.js';
import { bestSource, isHolder, isTogether, isPresent, type Peer } from './peers.js';
import type { TransferReceiver } from './transfer-receiver.js';

export type JoinState =
  | { readonly type: 'stopped' }
  /** No reachable peer is ready. `since`: monotonic time from which a partial copy waits for the rest. */
  | { readonly type: 'discovering'; readonly since: number }
  | { readonly type: 'copying'; readonly source: Peer; readonly isCopied: boolean }
  /** `goals`: the clocks of all ready peers at `since`. `copiedAt`: monotonic time of the end of the first copy. */
  | {
      readonly type: 'catchingUp';
      readonly goals: ReadonlyMap<Peer, Goal>;
      readonly since: number;
      readonly copiedAt: number;
    }
  /** `isComplete` is false if the node started with a partial copy, or gave up on voters that may hold acknowledged writes. */
  | { readonly type: 'ready'; readonly isComplete: boolean; readonly unmet?: readonly Incarnation[] };

interface Goal {
  readonly generation: number | undefined;
  readonly clock: VersionVector;
  /** The peer has writes beyond its clock, because earlier ones of their writer are missing. Only a transfer contains them. */
  readonly isAhead: boolean;
}

export class Readiness {
  private state: JoinState = { type: 'stopped' };
  private isDiscovered = false;
  /** Monotonic time since which this node may start a store with others, except for peers that cannot be merged yet. */
  private mayBeginSince: number | undefined;
  private isReviewing = false;
  /** See `ReplicaConfig.awaitsHolders`. */
  holders: Holders | undefined;

  constructor(
    private readonly core: Core,
    private readonly receiver: TransferReceiver,
    private readonly clocks: ClockExchange,
    private readonly marks: SideMarks,
  ) {}

  get nextDeadline(): number {
    const { state, core } = this;
    if (state.type !== 'discovering' && state.type !== 'catchingUp') return Infinity;
    const { joinTimeoutMs } = core.options;
    const times =
      state.type === 'discovering'
        ? [core.pauses.runningSince(state.since) + joinTimeoutMs, beginsAt(core, this.mayBeginSince)]
        : [waitsUntil(core, state.copiedAt, this.isDiscovered)];
    return Math.min(Infinity, ...times.filter((at) => at > core.now.mono));
  }

  start(): void {
    if (this.state.type === 'stopped') this.state = { type: 'discovering', since: this.core.now.mono };
    this.review();
  }

  /** Discovery has completed. */
  discoveryCompleted(): void {
    this.isDiscovered = true;
    this.review();
  }

  discoveryReopened(): void {
    this.isDiscovered = false;
    this.review();
  }

  /** A transfer from the peer is complete. */
  pulled(peer: Peer): void {
    if (this.state.type === 'copying' && this.state.source === peer)
      this.state = { ...this.state, isCopied: true };
    else if (this.state.type === 'catchingUp') {
      const goal = this.state.goals.get(peer);
      const goals = new Map(this.state.goals);
      if (goal !== undefined) goals.set(peer, { ...goal, isAhead: false });
      this.state = { ...this.state, goals };
    }
    this.review();
  }

  /** A transfer from the peer failed. */
  failed(peer: Peer): void {
    if (this.state.type === 'copying' && this.state.source === peer) this.restart();
    this.review();
  }

  /** Chooses a source again, for example after the node has discarded a partial copy (P4). */
  restart(): void {
    invariant(this.core.phase === 'joining', 'a ready replica stays ready');
    if (this.state.type !== 'stopped') this.state = { type: 'discovering', since: this.core.now.mono };
  }

  /** Applies the table above until the state is stable. Called after changes of peers, and on ticks. */
  review(): void {
    if (this.isReviewing || !this.core.state.entries.isReported) return;
    this.isReviewing = true;
    for (let before: JoinState | undefined; before !== this.state;) {
      before = this.state;
      this.state = this.next(before);
    }
    this.isReviewing = false;
    if (this.state.type !== 'ready' || this.core.phase !== 'joining') return;
    this.core.phase = 'ready';
    const { epoch, now } = this.core;
    const began = Math.max(1, Math.floor(now.wall));
    const readyAt = Math.max(epoch.readyAt, began);
    this.core.epoch = { ...epoch, ...(epoch.oldest === 0 && { oldest: began, youngest: began }), readyAt };
    this.announce();
    this.marks.raise('joined');
    this.clocks.sendClocks();
    for (const peer of this.core.peers.where(isTogether)) this.receiver.want(peer);
  }

  /** A ready node becomes a voter, so its disk must have the store first. With a failed disk, it serves reads (R5). */
  announce(): void {
    const { core, state } = this;
    if (core.isServing || state.type !== 'ready' || (core.disk?.hasStore === false && !core.hasFailedDisk))
      return;
    core.isServing = true;
    core.effects.push({ ...state });
  }

  private next(state: JoinState): JoinState {
    if (state.type === 'discovering') return this.discover(state);
    if (state.type === 'copying') return this.copy(state);
    return state.type === 'catchingUp' ? this.catchUp(state) : state;
  }

  private discover(state: JoinState & { type: 'discovering' }): JoinState {
    const source = bestSource(this.readyPeers());
    if (source !== undefined) return { type: 'copying', source, isCopied: false };
    if (!this.mayBegin(state.since)) return state;
    return { type: 'ready', isComplete: !this.core.state.knowledge.isPartial && !awaitsVoter(this.core) };
  }

  private copy(state: JoinState & { type: 'copying' }): JoinState {
    const { source, isCopied } = state;
    const { mono } = this.core.now;
    if (isCopied) return this.withGoals(mono);
    if (!isTogether(source) || source.report.phase !== 'ready') return { type: 'discovering', since: mono };
    if (!this.receiver.isBusy) this.receiver.want(source);
    return this.state;
  }

  private catchUp(state: JoinState & { type: 'catchingUp' }): JoinState {
    // A peer that has replaced its store needs a new goal.
    const late = this.holdingPeers().filter((peer) => !hasGoal(state.goals.get(peer), peer));
    // So does a peer whose clock was unknown when the copy was complete.
    if (late.length > 0) {
      const goals = new Map([...state.goals, ...late.map((peer) => [peer, this.goalOf(peer)] as const)]);
      return { ...state, goals };
    }
    const open = this.openOf(state.goals);
    if (open.length === 0 && this.core.now.mono >= waitsUntil(this.core, state.copiedAt, this.isDiscovered)) {
      // The other nodes have accepted writes while this node waited for a peer.
      if (this.isOld(state) && this.openOf(this.goals()).length > 0) return this.withGoals(state.copiedAt);
      // No ready peer is left. This node must not become ready alone.
      if (this.readyPeers().length === 0) return { type: 'discovering', since: this.core.now.mono };
      if (!lacksHolder(this.core)) return { type: 'ready', isComplete: true };
      const unmet = this.core.voters(cannotBeMergedYet).map(({ node }) => node.incarnation);
      return { type: 'ready', isComplete: false, unmet };
    }
    const peer = bestSource(open);
    if (peer !== undefined && !this.receiver.isBusy) this.receiver.want(peer);
    return this.state;
  }

  private withGoals(copiedAt: number): JoinState {
    return { type: 'catchingUp', goals: this.goals(), since: this.core.now.mono, copiedAt };
  }

  /** Whether the goals are outdated. Only for a limited time, because peers may write faster than this node copies. */
  private isOld({ since, copiedAt }: JoinState & { type: 'catchingUp' }): boolean {
    const { now, options } = this.core;
    return now.mono - since > 2 * options.clockIntervalMs && since < copiedAt + 2 * options.joinTimeoutMs;
  }

  private goals(): ReadonlyMap<Peer, Goal> {
    return new Map(this.holdingPeers().map((peer) => [peer, this.goalOf(peer)] as const));
  }

  private goalOf(peer: Peer): Goal {
    const { replica, clock } = peer;
    return { generation: replica?.generation, clock: [...clock], isAhead: this.receiver.isAhead(peer) };
  }

  /** Reachable peers whose goals are not reached. */
  private openOf(goals: ReadonlyMap<Peer, Goal>): Peer[] {
    const { origins } = this.core.state;
    return [...goals].flatMap(([peer, { clock, isAhead }]) =>
      isTogether(peer) && (isAhead || !origins.covers(clock)) ? peer : [],
    );
  }

  /** With manual recovery, the side of a joining peer is still open. */
  private holdingPeers(): Peer[] {
    return this.core.isManual
      ? this.readyPeers()
      : this.core.peers.where((peer) => isTogether(peer) && isHolder(peer));
  }

  private readyPeers(): Peer[] {
    return this.core.peers.where((peer) => isTogether(peer) && peer.report.phase === 'ready');
  }

  /** Whether this node may start a store with the other joining nodes. Merges their partial copies first (S2). */
  private mayBegin(since: number): boolean {
    const { core, receiver } = this;
    const { joinTimeoutMs } = core.options;
    const { mono } = core.now;
    // Discovery may still find a node with a store.
    const hasCompany =
      this.isDiscovered &&
      !core.knowsOfCluster &&
      !lacksDisks(core) &&
      (resumesSide(core) ||
        (core.votes &&
          this.hasMetHolders() &&
          (core.config.isCounted ? this.hasQuorum() : this.readyPeers().length === 0)));
    this.mayBeginSince = hasCompany ? (this.mayBeginSince ?? mono) : undefined;
    // A peer without a clock may have the store.
    if (mono < beginsAt(core, this.mayBeginSince)) return false;
    const isHalf = !core.config.isCounted && core.state.knowledge.isPartial;
    if (isHalf && mono < core.pauses.runningSince(since) + joinTimeoutMs) return false;
    const lacking = bestSource(core.peers.where((peer) => isTogether(peer) && receiver.lacks(peer)));
    if (lacking === undefined) return true;
    if (!receiver.isBusy) receiver.want(lacking);
    return false;
  }

  private hasMetHolders(): boolean {
    const { config, peers, self } = this.core;
    const isMet = (node: Incarnation): boolean => {
      const peer = peers.get(node);
      return node === self.incarnation || (peer !== undefined && !cannotBeMergedYet(peer));
    };
    return config.awaitsHolders !== true || this.holders?.nodes?.every(isMet) === true;
  }

  /** Whether this node and other joining voters form a quorum in which all nodes are linked to each other. */
  private hasQuorum(): boolean {
    const { core } = this;
    const self = core.config.self.incarnation;
    const voters = core.voters(
      (peer) => isTogether(peer) && peer.report.phase === 'joining' && peer.report.linkedJoiners.has(self),
    );
    // If links are missing, the size of the group depends on its first member.
    const groups = [[], ...voters.map((first) => groupAround(first, voters))];
    // Without a list, the quorum follows `size`. The last voters may be fewer, and get their list only when they are ready (R2).
    const lastVoters =
      this.holders?.areEnough && core.acks.listed.length === 0 ? this.holders.nodes : undefined;
    const needed = Math.min(core.acks.needed, lastVoters?.length ?? Infinity);
    return groups.some((group) => group.length + 1 >= needed);
  }
}

function groupAround(first: Peer, voters: readonly Peer[]): Peer[] {
  const group = [first];
  for (const peer of voters) {
    const isMutual = group.every(
      (other) =>
        other.report.linkedJoiners.has(peer.node.incarnation) &&
        peer.report.linkedJoiners.has(other.node.incarnation),
    );
    if (peer !== first && isMutual) group.push(peer);
  }
  return group;
}

function hasGoal(goal: Goal | undefined, { replica }: Peer): boolean {
  return goal !== undefined && goal.generation === replica?.generation;
}

// Decides how long a joining node waits for nodes whose stores it has not merged (S7). Every quorum contains a holder of each
// acknowledged write. The wait is longer while the unmerged voters could be such a quorum (S2).

const HOLDER_TIMEOUTS = 6;

/** Limit of the wait for nodes that are up and may be the only holders of acknowledged writes, in milliseconds. */
export function holderWaitMs({ options }: Core): number {
  return HOLDER_TIMEOUTS * options.joinTimeoutMs;
}

/** Monotonic time until which the node waits after its first copy. */
function waitsUntil(core: Core, copiedAt: number, isDiscovered: boolean): number {
  return core.pauses.runningSince(copiedAt) + waitMs(core, isDiscovered);
}

/** Monotonic time at which joining nodes start a store. `since`: the time from which they are enough for that. */
function beginsAt(core: Core, since: number | undefined): number {
  return since === undefined ? Infinity : core.pauses.runningSince(since) + beginWaitMs(core);
}

function waitMs(core: Core, isDiscovered: boolean): number {
  if (lacksHolder(core)) return holderWaitMs(core);
  const isMissing = core.peers.all().some(isAwaited) || (!isDiscovered && isQuorumUnmerged(core));
  return isMissing ? core.options.joinTimeoutMs : 0;
}

/** Limited if a quorum has no store, because a majority was lost. */
function beginWaitMs(core: Core): number {
  if (!core.peers.all().some((peer) => isPresent(peer) && cannotBeMergedYet(peer))) return 0;
  if (!core.config.isCounted) return Infinity;
  return awaitsVoter(core) ? holderWaitMs(core) : core.options.joinTimeoutMs;
}

/** Whether a store has existed, and the voters that this node has not met may have the only disks with one of its writes (R2). */
function lacksDisks(core: Core): boolean {
  if (!core.config.isCounted || core.config.awaitsHolders === true) return false;
  const met = core.peers.where((peer) => !cannotBeMergedYet(peer));
  const hasLoaded = ({ report }: Peer): boolean => (report.disk?.loaded ?? 'nothing') !== 'nothing';
  if (core.loaded === 'nothing' && !met.some(hasLoaded)) return false;
  const voters = met.filter(({ votes }) => votes);
  const loaded = voters.filter((peer) => hasLoaded(peer) || isHolder(peer)).map(({ node }) => node);
  if (core.votes && core.loaded !== 'nothing') loaded.push(core.config.self);
  // A directory and its copy count once.
  const disks = new Set(loaded.map(({ incarnation }) => homeOf(incarnation))).size;
  return disks < core.acks.needed && voters.length + Number(core.votes) < core.voterCount;
}

/** Whether this node has loaded one side of a partition. It needs no quorum on that side, or no operator could keep it (P4). */
function resumesSide(core: Core): boolean {
  if (core.loaded !== 'whole' || !core.peers.all().some(({ state }) => state === 'apart')) return false;
  return core.voters((peer) => !cannotBeMergedYet(peer)).length + Number(core.votes) >= core.acks.needed;
}

/** Whether a voter is up, and its store is not merged. */
function awaitsVoter(core: Core): boolean {
  return core.voters(isAwaited).length > 0;
}

/** Whether a voter that is up may hold acknowledged writes that no merged node has. */
function lacksHolder(core: Core): boolean {
  return isQuorumUnmerged(core) && awaitsVoter(core);
}

/** Whether the peer's clock is unknown. */
function cannotBeMergedYet({ state }: Peer): boolean {
  return state !== 'together' && state !== 'apart';
}

/** This node counts among the unmerged voters, because its previous process may have been part of a quorum. */
function isQuorumUnmerged(core: Core): boolean {
  return core.voterCount - core.voters((peer) => !cannotBeMergedYet(peer)).length >= core.acks.needed;
}

function isAwaited(peer: Peer): boolean {
  return peer.presence === 'up' && cannotBeMergedYet(peer);
}
