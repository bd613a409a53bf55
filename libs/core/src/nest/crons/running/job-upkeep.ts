/**
 * Writes into the records of jobs what only the offers of all nodes show: that a former name is no longer used (C11), and that a job is
 * disabled everywhere (C12). The oldest node that has a job does it.
 */
import { Inject, Injectable } from '@nestjs/common';
import { bySeniority, type CronRecord } from '@nest-cluster/protocol';
import { inBackground, onGrid, type Cancel, type Runtime } from '../../../ports/runtime.js';
import { messageOf } from '../../../ports/unknown-value.js';
import type { Cluster } from '../../cluster.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { LocalNode } from '../../node/local-node.js';
import { TextLogger } from '../../text-logger.js';
import { OWN_CLUSTER, RUNTIME } from '../../tokens.js';
import type { JobMethod } from './cron-job.js';
import { CronJobs } from './cron-jobs.js';
import { mayReplace, type NodeOffer } from '../placing/job-identity.js';
import { JobPlacement } from '../placing/job-placement.js';
import { JobRecords } from '../storing/job-records.js';
import { JobWarnings } from '../reporting/job-warnings.js';
import { listMarks } from '../placing/node-kinds.js';
import { idOf } from '../storing/records.js';

const REVIEW_MS = 2_000;
/** The nodes that have a job disabled may only restart, or be the first ones of a stop of all nodes, in milliseconds. */
const ABSENT_MS = 10_000;
const MARKS_MAX = 32;

@Injectable()
export class JobUpkeep {
  private readonly logger = new TextLogger('ClusterCrons');
  private timer: Cancel | undefined;
  /** The jobs whose record this node is writing. */
  private readonly writing = new Set<string>();
  /** The jobs whose last write has failed. */
  private readonly failed = new Set<string>();
  /** Monotonic time since which no node has had each job disabled. */
  private readonly enabledSince = new Map<string, number>();

  constructor(
    @Inject(CronJobs) private readonly jobs: CronJobs,
    @Inject(JobRecords) private readonly records: JobRecords,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(JobWarnings) warnings: JobWarnings,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    const review = (): void => {
      warnings.review();
      if (!node.shutdown.hasBegun) for (const { method } of jobs.all.values()) this.review(method);
    };
    node.register('job upkeep', {
      enter: () => {
        this.timer?.();
        this.timer = onGrid(REVIEW_MS, review, inBackground(runtime));
      },
      release: () => this.timer?.(),
    });
    // A frequent job may be running at each review, and its record moves only between two runs.
    records.subscribe((key) => {
      const job = jobs.renamed.get(key);
      if (job !== undefined && node.state === 'member') this.review(job.method);
    });
  }

  private review({ key, timing, formerKeys }: JobMethod): void {
    if (timing === undefined || this.writing.has(key)) return;
    const recordKey = this.records.findKey(key, formerKeys);
    const record = this.records.readable(recordKey);
    if (record === undefined) return;
    if (recordKey !== key && !this.placement.isOffered(recordKey) && !record.run?.owner) {
      if (this.isInCharge(key)) void this.write(key, () => this.records.move(recordKey, key));
    } else if (this.markDisabled(recordKey, record) && this.isInCharge(key))
      void this.write(key, async () => {
        const written = await this.records.change(
          recordKey,
          (now) => now && this.markDisabled(recordKey, now),
        );
        if (written?.disabledAt !== undefined && record.disabledAt === undefined)
          this.logger.log(`the job ${idOf(key)} is disabled on all nodes, so its ticks do not run later`);
      });
  }

  /** Undefined if the record is right. */
  private markDisabled(key: string, record: CronRecord): CronRecord | undefined {
    const { enabledOn, ...plain } = record;
    const offers = this.placement.offersOf(key);
    const disabled = offers.filter(({ state }) => state === 'disabled');
    const enabled = offers.filter(({ state }) => state !== 'disabled');
    const mono = this.runtime.mono();
    if (disabled.length === 0) {
      const since = this.enabledSince.get(key) ?? mono;
      this.enabledSince.set(key, since);
      return enabledOn && mono >= since + ABSENT_MS ? plain : undefined;
    }
    this.enabledSince.delete(key);
    if (!this.isInCharge(key)) return undefined;
    const switchedOff = disabled.filter(
      (offer) =>
        enabledOn === undefined || this.listMarks(key, offer).some((mark) => enabledOn.includes(mark)),
    );
    if (enabled.length === 0) {
      const isMarked = (record.disabledAt ?? -Infinity) >= record.upTo;
      if (isMarked || switchedOff.length === 0) return undefined;
      return { ...record, disabledAt: Math.max(this.clock.now(), record.upTo) };
    }
    // A deploy may be disabling it on the other nodes too.
    if (switchedOff.length > 0 && mayReplace(switchedOff, enabled, this.runtime.wall())) return undefined;
    // A node of an older version does not say how it was started, which may be just like the others.
    const isComparable = disabled.every(({ launch }) => launch !== undefined);
    const marks = new Set(
      enabled.flatMap((offer) => this.listMarks(key, isComparable ? offer : { ...offer, launch: undefined })),
    );
    for (const mark of disabled.flatMap((offer) => this.listMarks(key, offer))) marks.delete(mark);
    const kept = [...marks].slice(0, MARKS_MAX).sort((one, other) => one - other);
    return kept.join() === enabledOn?.join() ? undefined : { ...record, enabledOn: kept };
  }

  private listMarks(key: string, offer: NodeOffer): readonly number[] {
    const others = this.placement.listEnabled(offer.node.incarnation).filter((method) => method !== key);
    return listMarks(offer, others);
  }

  private isInCharge(key: string): boolean {
    const { cluster, placement } = this;
    const [oldest] = placement
      .offersOf(key)
      .map(({ node }) => node)
      .sort(bySeniority);
    return (
      oldest?.incarnation === cluster.self.incarnation &&
      cluster.state !== 'red' &&
      cluster.nodes.every(
        ({ up, role, incarnation }) => !up || role !== 'member' || placement.knows(incarnation),
      )
    );
  }

  /** The next review repeats a write that fails. */
  private async write(key: string, write: () => Promise<void>): Promise<void> {
    this.writing.add(key);
    try {
      await write();
      this.failed.delete(key);
    } catch (error) {
      if (!this.failed.has(key))
        this.logger.warn(`the record of the job ${idOf(key)} cannot be updated yet: ${messageOf(error)}`);
      this.failed.add(key);
    } finally {
      this.writing.delete(key);
    }
  }
}
