/**
 * A new leader looks for the last state before it decides anything (K3). Each acknowledged change is on a quorum. The replicas of
 * another quorum that still have a state therefore include one that has it. They promise to ignore earlier leaders.
 *
 * A voter that restarted has lost its state. If a quorum with a state cannot be found, a voter that does not answer may be the only
 * one with the last change. The leader waits until it answers, or until another process has taken its place. Meanwhile, restarted
 * nodes copy a state. These copies do not count, but are used if a majority has lost its state.
 *
 * With a list of voters, half of them are enough, because each majority includes one of these. So is the last leader alone (V7).
 * With disks, a voter keeps its state over a restart, and the roster takes the place of the list (R2).
 */
import { homeOf } from '../directory.js';
import { hasVote, type Incarnation } from '../node.js';
import type { RegisterContext } from './context.js';
import type { Lineage, Position, RegisterMessageOf } from './message.js';
import { isBefore } from './register-table.js';
import { includes, isForeign } from './lineage.js';
import type { VoterList } from '../voter-list.js';
import { half, isAtLeastHalf, isMajority } from '../quorum.js';

type Answer = Pick<RegisterMessageOf<'surveyed'>, 'position' | 'isSpare' | 'lineage'> & {
  readonly isLoaded?: boolean | undefined;
  readonly voters?: number | undefined;
};

/** `certain`: an answer has all acknowledged changes. `doubtful`: the leader begins, although some may be missing. */
export type Finding = 'open' | 'certain' | 'doubtful';

/** Number of leases in another system without a complete survey, after which the missing voters count as lost (V7). */
const LOST_LEASES = 3;

export class Survey {
  /** A state in this survey comes from a disk, which may be an old copy (V11). */
  hasLoadedState = false;
  /** The named voters that an operator has declared as ended. */
  endedVoters: ReadonlySet<string> | undefined;
  /** Monotonic time until which the leader waits for all voters, although a majority has lost its state. */
  private readonly until: number;
  private readonly lostAt: number;
  private readonly answers = new Map<Incarnation, Answer>();

  constructor(
    private readonly context: RegisterContext,
    readonly term: number,
    /** A peer has a state of another branch. */
    private readonly expectsForeign: boolean,
  ) {
    context.branchRuns.clear();
    this.noteOrigin(context.table);
    this.until = context.now.mono + context.config.options.surveyMs;
    this.lostAt =
      context.seats.surveyedSince() + LOST_LEASES * (context.config.list?.engineLeaseMs?.() ?? Infinity);
  }

  get nextDeadline(): number {
    return this.until > this.context.now.mono ? this.until : Infinity;
  }

  /** Asks all that have not answered. They ignore the question until they know the new leader. */
  ask(): void {
    const { peers } = this.context;
    const to = [...peers.keys()].filter((peer) => !this.answers.has(peer));
    this.context.send(to, { type: 'survey', term: this.term });
  }

  recordAnswer(from: Incarnation, answer: Answer): void {
    // The sender has promised this term, so its state cannot be from a later one (W7).
    if ((answer.position?.term ?? 0) > this.term) return;
    this.answers.set(from, answer);
    this.noteOrigin(answer);
  }

  dropAnswer(peer: Incarnation): void {
    this.answers.delete(peer);
  }

  /**
   * A leader crashes, and is back with its disk before the next election. If the survey relied on that disk, all locks would get their
   * whole time again (X7). So it ends as if that answer had come later.
   */
  dropNeedlessLoadedStates(): void {
    if (!this.hasLoadedState || !this.areRunningStatesEnough || this.expectsForeign || this.hasBranches)
      return;
    this.hasLoadedState = false;
    for (const [peer, { isLoaded }] of this.answers) if (isLoaded) this.answers.delete(peer);
  }

  get finding(): Finding {
    const { seats, peers, now, roster } = this.context;
    if (this.context.awaitsLostState) return 'open';
    const finding = roster.isBinding
      ? this.amongRoster()
      : seats.list
        ? this.amongListed(seats.list)
        : this.amongCounted();
    if (finding === 'open' || this.answers.size >= peers.size || now.mono >= this.until) return finding;
    // The leader cannot rule out a later state, so it gives each linked node time to answer.
    return ((finding === 'doubtful' || seats.mayBeOld) && (seats.list ?? seats.emptiedBy)) ||
      (finding === 'doubtful' && this.isAfterStop) ||
      roster.isWaived ||
      this.expectsForeign ||
      this.awaitsLockAges ||
      this.hasBranches
      ? 'open'
      : finding;
  }

  /** A voter that does not answer may have the last change. */
  get isBlocked(): boolean {
    return this.context.now.mono >= this.until && !this.awaitsSearch && this.finding === 'open';
  }

  /** The next replica whose state this node needs: the latest one that includes its own, then those of other branches. */
  get source(): Incarnation | undefined {
    const { table } = this.context;
    const lacking = [...this.answers].filter(([, answer]) => !includes(table, answer));
    const later = lacking.filter(([, answer]) => includes(answer, table));
    let last: Position | undefined;
    let source: Incarnation | undefined;
    for (const [peer, { position }] of later.length > 0 ? later : lacking) {
      if (position === null || !isBefore(last, position)) continue;
      last = position;
      source = peer;
    }
    return source ?? this.sourceOfLockAges;
  }

  /** The lineage of any answer. */
  get lineage(): Lineage | undefined {
    return [...this.answers.values()].find(({ lineage }) => lineage !== undefined)?.lineage;
  }

  /** There are states, and all are from disks: the cluster has stopped. */
  get isAfterStop(): boolean {
    const states = [...this.all.values()].filter(counts);
    return states.length > 0 && states.every(({ isLoaded }) => isLoaded);
  }

  /** The answers, and that of this node. */
  private get all(): ReadonlyMap<Incarnation, Answer> {
    const { position = null, isSpare, isLoaded } = this.context.table;
    return new Map([
      ...this.answers,
      [this.context.self, { position, isSpare, isLoaded, voters: this.context.disk?.voters }],
    ]);
  }

  /** The voters that have not restarted have all acknowledged changes between them. */
  private get areRunningStatesEnough(): boolean {
    const { context, all } = this;
    const { roster, config, self, votes, needed } = context;
    if (roster.isBinding) return roster.isMetBy((node) => isRunning(all.get(node)));
    const running = [...all].filter(
      ([node, answer]) => isRunning(answer) && (node === self ? votes : context.isVoter(node)),
    );
    return config.voters !== undefined && running.length >= needed;
  }

  /** With the answers that are still to come, the survey may need no loaded state. */
  private get awaitsLockAges(): boolean {
    return (
      this.hasLoadedState &&
      this.context.table.counts.locks > 0 &&
      !this.isAfterStop &&
      !this.areRunningStatesEnough
    );
  }

  /** A disk has no ages of locks, so a restarted leader copies a running replica even if their states are the same. */
  private get sourceOfLockAges(): Incarnation | undefined {
    const { table } = this.context;
    if (this.hasLoadedState || !table.isLoaded || !table.lockAges.areMissing) return undefined;
    return [...this.answers].find(([, answer]) => isRunning(answer) && includes(answer, table))?.[0];
  }

  private noteOrigin({ lineage, isLoaded = false, isSpare }: Omit<Answer, 'position'>): void {
    const { branchRuns } = this.context;
    this.hasLoadedState ||= isLoaded;
    if (lineage && !isSpare) branchRuns.set(lineage.id, !isLoaded || branchRuns.get(lineage.id) === true);
  }

  private get hasBranches(): boolean {
    const lineage = this.context.table.lineage ?? this.lineage;
    return [...this.answers.values()].some((answer) => isForeign(answer, lineage));
  }

  private get awaitsSearch(): boolean {
    const { isSearching, seats, table } = this.context;
    return isSearching && !seats.list && table.position === undefined && this.source === undefined;
  }

  /** A state has outlived the last voter, which may have acknowledged changes alone. */
  private get missesLastVoter(): boolean {
    const { seats, self, table } = this.context;
    const last = seats.emptiedBy;
    if (last === undefined || last === self || this.answers.has(last) || seats.wish === 'never') return false;
    return table.position !== undefined || this.source !== undefined;
  }

  private amongRoster(): Finding {
    const { roster } = this.context;
    const { all } = this;
    if (roster.isMetBy((node) => counts(all.get(node)))) return 'certain';
    return roster.isWaived ? 'doubtful' : 'open';
  }

  private amongCounted(): Finding {
    const { needed, voterCount, votes, table, now, since, self, config } = this.context;
    if (this.awaitsSearch) return 'open';
    if (this.missesLastVoter) return 'doubtful';
    const answers = [...this.all].filter(([node]) => (node === self ? votes : this.context.isVoter(node)));
    const states = answers.filter(([, answer]) => counts(answer));
    // Copies of a directory have the acknowledgements of one voter (R4).
    const withState = new Set(states.map(([node, { isLoaded }]) => (isLoaded ? homeOf(node) : node))).size;
    // If this node has lost no peer, those without a state are additional ones.
    const hasAll =
      withState > this.mayLackChange() ||
      (since === 'nothing' && table.position !== undefined && !table.isSpare);
    // Without a roster, the last voters may have had no disks.
    const mayLack = since === 'recovery' || (config.list !== undefined && this.isAfterStop);
    const finding = hasAll && !mayLack ? 'certain' : 'doubtful';
    if (withState >= needed) return finding;
    if (answers.length >= voterCount) return finding;
    if (answers.length >= needed && answers.length + this.countEndedVoters() >= voterCount) return 'doubtful';
    return answers.length - withState >= needed && now.mono >= this.until ? finding : 'open';
  }

  private countEndedVoters(): number {
    const { endedVoters, context } = this;
    if (endedVoters === undefined) return 0;
    return endedVoters.size - [...context.peers.values()].filter((node) => hasVote(endedVoters, node)).length;
  }

  /** The most voters that may lack an acknowledged change. The settings may have changed during a stop (R2). */
  private mayLackChange(): number {
    const { voterCount, needed, config } = this.context;
    if (!this.isAfterStop) return voterCount - needed;
    const states = [...this.all.values()].filter(counts);
    const before = Math.max(...states.map(({ voters = 1 }) => voters));
    if (!config.isUncounted) return Math.max(voterCount - needed, half(before) - 1);
    // Without a size, the quorum shrinks with the cluster: A and B stop, and C writes alone. So only all disks, or that of C, are enough.
    const wasLast = (one: Answer): boolean =>
      one.voters === 1 && states.every((other) => includes(one, other));
    return states.some(wasLast) ? 0 : before - 1;
  }

  private amongListed({ voters, author, former }: VoterList): Finding {
    const { self, peers, config, now, voterCount } = this.context;
    const hasAnswered = (node: Incarnation): boolean => node === self || this.answers.has(node);
    const missing = voters.filter(({ incarnation }) => !hasAnswered(incarnation));
    if (former !== undefined) {
      const hasHalf = isAtLeastHalf(
        former.filter(({ incarnation }) => hasAnswered(incarnation)).length,
        former.length,
      );
      // A list of `size` changes only for an additional node, so it was the last one.
      if (hasHalf && former.length >= voterCount) return 'certain';
      if (!hasHalf && this.amongCounted() === 'open') return 'open';
    }
    // If the engine has lost a later list, any missing voter may have been its only one.
    const best =
      author === null || (this.context.seats.mayBeOld && missing.length > 0) ? 'doubtful' : 'certain';
    if (!isMajority(missing.length, voters.length)) return best;
    if (author !== null && hasAnswered(author)) return best;
    if (this.lostAt === Infinity) return 'open';
    // A name has one process at a time (T1), so these voters will never answer.
    const present = [config.self, ...peers.values()];
    const areReplaced = missing.every(({ name, incarnation }) =>
      present.some((node) => node.name === name && node.incarnation !== incarnation),
    );
    const isOverdue = now.mono >= this.lostAt && !this.context.isSearching;
    return areReplaced || isOverdue ? 'doubtful' : 'open';
  }
}

function counts(answer: Answer | undefined): boolean {
  return answer !== undefined && answer.position !== null && !answer.isSpare;
}

function isRunning(answer: Answer | undefined): boolean {
  return counts(answer) && answer?.isLoaded !== true;
}
