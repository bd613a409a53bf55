/**
 * Writes into the records of jobs what only the offers of all nodes show: renames (C11), and the kinds of nodes that run a job (C12). The
 * oldest node that has a job writes them.
 */
import { Inject, Injectable } from '@nestjs/common';
import {
  bySeniority,
  emptyRecord,
  isDistinctFrom,
  isEnabled,
  isEnabledAgain,
  judgeRename,
  suspectRename,
  switchOn,
  withKinds,
  withoutWait,
  isClaimed,
  type CronRecord,
  type Timing,
} from '@nest-cluster/protocol';
import { inBackground, onGrid, type Cancel, type Runtime } from '../support/runtime.js';
import { messageOf } from '../support/unknown-value.js';
import type { Cluster } from '../membership/cluster.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { LocalNode } from '../node/local-node.js';
import { TextLogger } from '../telemetry/text-logger.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { OWN_CLUSTER, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import type { JobMethod } from './running/job-parts.js';
import { CronJobs } from './running/cron-jobs.js';
import { JobPlacement } from './placing/job-placement.js';
import { RecordCache } from './storing/record-cache.js';
import { explainPredecessor, JobWarnings } from './reporting/job-warnings.js';
import { idOf } from './storing/keys-and-encoding.js';
import { readFormerInstants } from './timing/recurrence.js';

const UPDATE_MS = 2_000;

@Injectable()
export class JobUpkeep {
  private readonly logger = new TextLogger('ClusterCrons');
  private timer: Cancel | undefined;
  /** The jobs whose record this node is writing. */
  private readonly writing = new Set<string>();
  /** The jobs whose last write has failed. */
  private readonly failed = new Set<string>();
  /**
   * The records whose kinds this node has written since the last regular check or change of an offer. After a cut, two nodes may be in
   * charge for a moment, and would undo each other's writes as fast as the store answers.
   */
  private readonly noted = new Set<string>();

  constructor(
    @Inject(CronJobs) private readonly jobs: CronJobs,
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(JobWarnings) warnings: JobWarnings,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {
    const updateAll = (): void => {
      warnings.updateWarnings();
      this.noted.clear();
      if (!node.shutdown.hasBegun) for (const { method } of jobs.all.values()) this.updateRecord(method);
    };
    node.register('job upkeep', {
      enter: () => {
        this.timer?.();
        this.timer = onGrid(UPDATE_MS, updateAll, inBackground(runtime));
      },
      release: () => this.timer?.(),
    });
    // A record is renamed only between two runs, and a node may be gone again before the next regular check.
    const updateNow = (key: string): void => {
      const job = jobs.all.get(key) ?? jobs.renamed.get(key);
      if (job !== undefined && node.state === 'member' && !node.shutdown.hasBegun)
        this.updateRecord(job.method);
    };
    records.subscribe(updateNow);
    placement.subscribe((key) => {
      this.noted.clear();
      for (const own of jobs.all.keys())
        if (key === undefined || key === own || key === records.readable(own)?.follows) updateNow(own);
    });
  }

  private updateRecord({ key, timing, formerKeys }: JobMethod): void {
    if (timing === undefined || this.writing.has(key) || !this.isInCharge(key)) return;
    const write = this.chooseWrite(key, this.records.findKey(key, formerKeys), timing);
    if (write !== undefined) void this.write(key, write);
  }

  private chooseWrite(method: string, key: string, timing: Timing): (() => Promise<void>) | undefined {
    const { placement, records } = this;
    const record = records.readable(key);
    const other = placement.findPredecessor(key);
    const isWanted = placement.offersOf(key).some(isEnabled);
    const waits = isWanted && (other !== undefined || this.options.holdWork);
    if (record === undefined) return waits ? () => this.beginWait(key, other, timing) : undefined;
    if (record.follows !== undefined && isWanted) {
      const theirs = placement.offersOf(record.follows);
      const hasBoth = theirs.some(({ node }) => node.incarnation === this.cluster.self.incarnation);
      const isDistinct = isDistinctFrom(placement.describeJob(key), placement.describeJob(record.follows));
      const isRenamed = record.follows === method || (!isDistinct && !theirs.some(isEnabled));
      if (isRenamed || isDistinct || hasBoth || other === undefined)
        return () => this.endWait(key, isRenamed ? record.follows : undefined, timing);
    }
    if (this.judgeRename(key, record))
      return async () => void (await records.change(key, (now) => this.judgeRename(key, now)));
    if (key !== method && !placement.isOffered(key) && !isClaimed(record.run))
      return () => records.rename(key, method);
    if (this.noted.has(key)) return undefined;
    return this.updateKinds(key, record) && (() => this.noteKinds(key, record));
  }

  /**
   * Usually the runner of a new job makes its record. Without a record, the ticks during a possible rename or in maintenance mode would be
   * forgotten (R9).
   */
  private async beginWait(key: string, follows: string | undefined, timing: Timing): Promise<void> {
    const now = this.clock.now();
    const suspicion = follows && { follows, rename: suspectRename(this.placement.describeJob(follows)) };
    const record = { ...emptyRecord(timing, now), createdAt: now, ...suspicion };
    await this.records.write(key, record, undefined);
    if (follows) this.logger.warn(`the job ${idOf(key)} does not run yet: ${explainPredecessor(follows)}`);
  }

  /**
   * `from`: the key of the job that this one has replaced, and after whose ticks it goes on. The replaced job then follows this one, so
   * that it does not run unchecked if it returns.
   */
  private async endWait(key: string, from: string | undefined, timing: Timing): Promise<void> {
    const former =
      from === undefined
        ? undefined
        : await this.records.change(from, (now) => now && { ...now, follows: key });
    const written = await this.records.change(key, (record) =>
      record?.follows === undefined ? undefined : withoutWait(record, former ?? undefined, timing.schedule),
    );
    if (from === undefined) return;
    const line = `the job ${idOf(key)} has replaced ${idOf(from)}, and does not repeat its ticks`;
    const skipped = written?.rename?.skipped;
    if (skipped === undefined) return this.logger.log(line);
    this.logger.warn(
      `${line}: it skips ${skipped.count} since ${new Date(skipped.since).toISOString()}. If these are two jobs, call run() to make up for that`,
    );
  }

  private judgeRename(key: string, record: CronRecord | undefined): CronRecord | undefined {
    const { placement } = this;
    return (
      record?.rename &&
      judgeRename({ ...placement.describeJob(key), record }, placement.describeJob(record.rename.from))
    );
  }

  private async noteKinds(key: string, before: CronRecord): Promise<void> {
    this.noted.add(key);
    const written = await this.records.change(key, (record) => record && this.updateKinds(key, record));
    if (written?.disabledAt !== undefined && before.disabledAt === undefined)
      this.logger.warn(
        `the job ${idOf(key)} is disabled on all nodes, so its ticks do not run later. If its workers are only down, give them a CLUSTER_NODE_BASENAME of their own`,
      );
  }

  /** Returns the record with the current kinds of nodes, or undefined if it needs no write. */
  private updateKinds(key: string, record: CronRecord): CronRecord | undefined {
    const [offers, now] = [this.placement.offersOf(key), this.clock.now()];
    // The runner would switch the job on too, but it may come much later, as after maintenance mode (R9).
    const instants = isEnabledAgain(record, offers) && readFormerInstants(record);
    const next = withKinds(instants ? switchOn(record, instants, now) : record, offers, now);
    const [is, was] = [next, record].map(({ kinds, disabledAt }) => JSON.stringify([kinds, disabledAt]));
    return is === was || !this.isInCharge(key) ? undefined : next;
  }

  private isInCharge(key: string): boolean {
    const { cluster, placement } = this;
    const [oldest] = placement
      .offersOf(key)
      .map(({ node }) => node)
      .filter(({ incarnation }) => placement.knows(incarnation))
      .sort(bySeniority);
    return (
      oldest?.incarnation === cluster.self.incarnation &&
      cluster.state !== 'red' &&
      cluster.nodes.every(
        ({ up, role, incarnation }) => !up || role !== 'member' || placement.knows(incarnation),
      )
    );
  }

  /** The next regular check repeats a write that fails. */
  private async write(key: string, write: () => Promise<void>): Promise<void> {
    this.writing.add(key);
    try {
      // The entries or the records that have caused the write are still changing.
      await Promise.resolve().then(write);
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
