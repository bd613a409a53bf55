/**
 * The ticks of a timer that have run, although its record may not say so (L15). That record goes back when an engine loses writes, and
 * another name of the timer has a record of its own.
 */
import { hasPlan, hasTick, type CronRecord, type Timing } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import type { ClusterClock } from '../coordination/cluster-clock.js';
import type { ClusterTick } from '../jobs/declaring/tick-and-events.js';
import type { JobPlacement } from '../jobs/placing/job-placement.js';
import type { CronJobs } from '../jobs/running/cron-jobs.js';
import type { RecordCache } from '../jobs/storing/record-cache.js';
import type { LeaderOffers } from '../elections/leader-offers.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { NamedLeadership } from '../leadership/named-leadership.js';

/** A tick that is so far ahead has run by a wrong clock, and only its record decides when the job goes on. In milliseconds. */
const AHEAD_MS = 600_000;

interface Parts {
  readonly jobs: CronJobs;
  readonly records: RecordCache;
  readonly placement: JobPlacement;
  readonly offers: LeaderOffers;
  readonly clock: ClusterClock;
  readonly runtime: Runtime;
}

export class DoneTicks {
  /** The last tick that this node has begun, or whose end it has seen. */
  private last = 0;
  /** When the last manual run that this node has begun was asked for. */
  private lastRequest: number | undefined;

  constructor(
    private readonly key: string,
    private readonly timing: Timing,
    private readonly timer: { readonly label: string; readonly election: NodeLeadership },
    private readonly parts: Parts,
  ) {}

  readRecord(): void {
    const { last, upTo = 0 } = this.parts.records.readable(this.key) ?? {};
    // A manual run has the time of its request, and ticks before that may still be due.
    this.last = Math.max(this.last, Math.min(last?.scheduledAt ?? 0, upTo));
  }

  /** Returns the time until which no tick is owed. */
  findLast(record: CronRecord | undefined): number {
    const { records, clock } = this.parts;
    if (this.last > clock.now() + AHEAD_MS) this.last = 0;
    // No earlier leader can have run a tick of this node's term.
    const others = (record?.nextAt ?? 0) < this.termStart ? this.listFormerKeys() : [];
    return Math.max(this.last, ...others.map((key) => this.readFormerTick(records.readable(key))));
  }

  /** Notes a claimed tick, and returns false if it has run before. */
  admit({ scheduledAt, isManual }: ClusterTick): boolean | Promise<boolean> {
    if (isManual) return this.lastRequest !== (this.lastRequest = scheduledAt);
    if (scheduledAt <= this.last) return false;
    this.last = scheduledAt;
    const others = scheduledAt < this.termStart ? this.listFormerKeys() : [];
    if (others.length === 0) return true;
    // The copy of this node may lack the last claim of the last leader.
    const reads = others.map((key) => this.parts.records.readCurrent(key));
    return Promise.all(reads).then((all) =>
      all.every((each) => this.readFormerTick(each?.record) < scheduledAt),
    );
  }

  /** By the fastest clock of the cluster. */
  private get termStart(): number {
    const { clock, runtime } = this.parts;
    return runtime.wall() + clock.measureLead() - (runtime.mono() - this.timer.election.openSince);
  }

  /** The timers of this election that this node lacks. Each may be this timer under another name. */
  private listFormerKeys(): string[] {
    const [{ jobs, records, placement, offers }, { election, label }] = [this.parts, this.timer];
    const isOfOtherKind = (key: string): boolean =>
      placement.offersOf(key).some((other) => offers.runsApart(label, other.label, other.node.incarnation));
    const isOfElection = (key: string): boolean =>
      election instanceof NamedLeadership ? key.endsWith(`@${election.election}`) : !key.includes('@');
    return [...records.methods()].filter(
      (key) =>
        !jobs.all.has(key) && isOfElection(key) && records.readable(key)?.isTimer && !isOfOtherKind(key),
    );
  }

  /** Returns the last tick that another timer has begun, if this one has such ticks. */
  private readFormerTick(record: CronRecord | undefined): number {
    if (record === undefined) return 0;
    const isShared = (at: number): boolean =>
      hasPlan(record, this.timing) || hasTick(this.timing.schedule, at);
    const ticks = [record.run, ...(record.history ?? [])].map((each) => each?.scheduledAt ?? 0);
    return Math.max(0, ...ticks.filter((at) => at > 0 && at <= record.upTo && isShared(at)));
  }
}
