/**
 * Tells the scheduler which of a handler's schedules to leave to other nodes, so that the nodes rarely contend for one (Q13). Without
 * `runOn: 'any'`, this node takes all of them.
 */
import { awaitsRetry, deferralOf, isClaimed, type JobShare } from '@nest-cluster/protocol';
import type { RecordCache } from '../storing/record-cache.js';

/** A schedule may wait so long for another node before this one gets it, in milliseconds. */
const ELSEWHERE_MS = 5_000;
/** The time for which a node leaves a retry to others is divided by this number. */
const RETRY_HASTE = 4;
const WHOLE: JobShare = { index: 0, count: 1, since: Infinity };

type Records = Pick<RecordCache, 'peek'> & {
  readonly index?: Pick<RecordCache['index'], 'isActive' | 'backlogSince'>;
};

export class HandlerShare {
  current = WHOLE;
  /** When this node last began to run the handler, and since when schedules may have waited for a slot by then. */
  private began: { readonly at: number; readonly backlogSince: number } | undefined;

  constructor(
    private readonly records: Records,
    private readonly now: () => number,
  ) {}

  /** A new node joins the backlog of the others. A later beginning ends an outage, which was no wait for a slot. */
  begin(): void {
    const at = this.now();
    this.began = { at, backlogSince: this.began ? at : Math.min(at, this.current.since) };
  }

  /** Returns since when due schedules have waited for a slot. A wait for a slot makes no tick late, on whichever node it was. */
  findBacklogSince(): number | undefined {
    const here = this.records.index?.backlogSince;
    if (this.current.count === 1 || this.began === undefined) return here;
    const since = (here ?? this.now()) - ELSEWHERE_MS;
    return since < this.began.at ? this.began.backlogSince : since;
  }

  /** Returns for how many milliseconds other nodes may go first. None may if the index has reserved the schedule for this node. */
  measureDeferral(key: string): number {
    try {
      const record = this.records.peek(key)?.record;
      if (record === undefined) return Infinity;
      if (this.records.index?.isActive && !isClaimed(record.run)) return 0;
      // The first node in the order has usually made the failed attempt, and leaves the retry to the next.
      return Math.floor(deferralOf(key, this.current) / (awaitsRetry(record) ? RETRY_HASTE : 1));
    } catch {
      // The scheduler reports a record that cannot be read.
      return 0;
    }
  }
}
