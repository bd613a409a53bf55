/**
 * A node takes no jobs until its bootstrap hooks have ended, and they may never end. It therefore leaves each election to a started
 * candidate (L7). Without one it leads, because its hooks may need a leader (N10). A node that holds its work does the same for as
 * long as it runs (R9). Any other node yields to one that has all its leader-only methods and more. The method of a timer reads
 * the clock of its process, so a node with timers also yields while that clock is wrong (L13).
 */
import { Inject, Injectable } from '@nestjs/common';
import type { NodeInfo } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../support/runtime.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { otherCandidates } from '../leadership/rank.js';
import { WorkHold } from '../leadership/work-hold.js';
import { LocalNode } from '../node/local-node.js';
import type { RunningNode } from '../node/node-part.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import { LeaderOffers } from './leader-offers.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';

const REVIEW_MS = { idle: 250, working: 1_000 };
/** Nodes that start together end their hooks at different times, which should not change the leader. In milliseconds. */
const PATIENCE_MS = 2_000;
/** The patience doubles up to this while no other node takes the lease, for example because none has a vote. In milliseconds. */
const PATIENCE_MAX_MS = 64_000;
/**
 * A hook may wait for leader work, such as a migration. That work gets this long before it is aborted, in milliseconds. Other nodes run
 * the jobs meanwhile.
 */
const WORK_MS = 3_600_000;

/** A node with more methods must have been up so long, because a new version may crash soon after its start. In milliseconds. */
const PROVEN_MS = 30_000;
/** Unless a job runs, a leader that lacks methods aborts its work after this time, in milliseconds. */
const CALLS_MS = 10_000;

interface Overstay {
  /** Monotonic time since which this node leads beside a started candidate. */
  since: number | undefined;
  /** Monotonic time at which its own leader work was last seen. A hook may do that in several steps, but events may never pause. */
  workedAt: number;
  patienceMs: number;
}

interface LeaderStaff {
  readonly hasDeputies: boolean;
  resignBetweenRuns(why: string): void;
}

@Injectable()
export class YieldingCandidate {
  /** The elections that have timers of Nest. */
  readonly timed = new Set<NodeLeadership>();
  /** The deputies of the cluster's leader, whose runs end with its term (L24). */
  deputies: LeaderStaff | undefined;
  /** Since when the ticks of each have waited for a node with a better clock, in monotonic time. */
  private readonly outvoted = new Map<NodeLeadership, number>();
  private readonly logger = new TextLogger('ClusterLeadership');
  private readonly overstays = new Map<NodeLeadership, Overstay>();
  private timer: Cancel | undefined;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(WorkHold) private readonly hold: WorkHold,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('yielding candidate', {
      enter: () => this.reviewLater(),
      opened: () => leadership.holdsWork || this.stopWaiting(),
      release: () => this.stop(),
    });
    leadership.departures.subscribe((election) => this.overstays.delete(election));
    offers.changes.subscribe(() => this.reviewLater());
    clock.outvotes.subscribe(() => this.reviewLater());
  }

  /** The ticks wait a moment for a leader with the right clock, unless no other node could be one. */
  holdsTicks(election: NodeLeadership): boolean {
    const { running } = this.node;
    if (!this.clock.isOutvoted() || running === undefined) return false;
    this.reviewLater();
    const since = this.outvoted.getOrInsertComputed(election, () => this.runtime.mono());
    return this.runtime.mono() < since + CALLS_MS && otherCandidates(running).length > 0;
  }

  private get isIdle(): boolean {
    return !this.node.isOpen || this.leadership.holdsWork;
  }

  /** The reviews end while this node has no reason to yield, and begin again with the next offer. */
  private reviewLater(): void {
    this.timer ??= this.runtime.background(this.isIdle ? REVIEW_MS.idle : REVIEW_MS.working, () => {
      this.timer = undefined;
      const { running, state } = this.node;
      if (running === undefined || state !== 'member') return;
      if (this.review(running)) this.reviewLater();
      else this.overstays.clear();
    });
  }

  /** Returns true if this node may have to yield later. */
  private review(running: RunningNode): boolean {
    const { leadership, offers, isIdle } = this;
    const started = otherCandidates(running).filter(
      (node) => !running.data.bus.isStarting(node) && !this.hold.holdsWork(node.incarnation),
    );
    const isOutvoted = this.timed.size > 0 && this.clock.isOutvoted();
    if (!isOutvoted) this.outvoted.clear();
    let mayYield = isIdle || isOutvoted;
    for (const [name, election] of [[undefined, leadership] as const, ...leadership.entered]) {
      const needed = isOutvoted && this.timed.has(election) ? 0 : 1;
      const richer = [...(isIdle ? [] : offers.listOfferers())].filter(
        (each) => offers.countFurtherMethods(each, name) >= needed,
      );
      const proven = richer.filter(
        ({ node }) => needed === 0 || node.startedAt <= this.clock.now() - PROVEN_MS,
      );
      const better = started.find(
        ({ incarnation }) =>
          (isIdle || proven.some(({ node }) => node.incarnation === incarnation)) &&
          (name === undefined || offers.mayBeCandidate(incarnation, name)),
      );
      // An election by name chooses its heir instead.
      if (name === undefined) election.deferToOthers(better !== undefined);
      // The patience must outlast a term of a third node, or the lead would flap while the better one cannot take it.
      const isYielded =
        isIdle || richer.some(({ node }) => node.incarnation === election.leader?.incarnation);
      if (isYielded && election.leader !== null && !election.isLastLeader) this.overstays.delete(election);
      this.reviewTerm(election, better);
      mayYield ||= richer.length > 0;
    }
    return mayYield;
  }

  private reviewTerm(election: NodeLeadership, started: NodeInfo | undefined): void {
    const overstay = this.overstays.getOrInsertComputed(election, () => ({
      since: undefined,
      workedAt: 0,
      patienceMs: PATIENCE_MS,
    }));
    if (started === undefined || !election.hasLease) return void (overstay.since = undefined);
    const now = this.runtime.mono();
    overstay.since ??= now;
    if (election.hasOwnWork) overstay.workedAt = now;
    // Frequent ticks leave no long pause, so a leader that lacks methods takes any moment without work.
    const quietAt = this.isIdle ? Math.max(overstay.since, overstay.workedAt) : overstay.since;
    const staff = election === this.leadership && this.deputies?.hasDeputies ? this.deputies : undefined;
    const isQuiet =
      !election.isWorking && !(staff && election.hasJobRun) && now >= quietAt + overstay.patienceMs;
    const limitMs = this.isIdle || election.hasJobRun ? WORK_MS : Math.max(CALLS_MS, overstay.patienceMs);
    if (!isQuiet && now < overstay.since + limitMs) return;
    overstay.patienceMs = Math.min(2 * overstay.patienceMs, this.isIdle ? PATIENCE_MAX_MS : WORK_MS);
    const why = this.isIdle
      ? `${election.holdsWork ? 'it holds its work' : 'its bootstrap hooks still run'} and ${started.name} has started`
      : this.timed.has(election) && this.clock.isOutvoted()
        ? 'its clock is wrong'
        : `${started.name} has leader-only methods that this node lacks`;
    if (election.isWorking && this.isIdle)
      this.logger.warn(
        `this node aborts its leader work after an hour, because ${why}; move longer work under a lock, or out of the hooks`,
      );
    else if (election.holdsWork) this.logger.log(`this node steps down, because ${why}`);
    if (staff && !election.hasJobRun) staff.resignBetweenRuns(why);
    else election.resign(why);
  }

  /** The reasons of a starting node have ended. */
  private stopWaiting(): void {
    this.stop();
    this.reviewLater();
  }

  private stop(): void {
    this.timer?.();
    this.timer = undefined;
    this.overstays.clear();
    this.leadership.deferToOthers(false);
  }
}
