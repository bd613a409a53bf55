/**
 * Keeps a replica on its disk (R1, R5). One transaction is outstanding, and the changes meanwhile form the next one. Acknowledgements
 * count only what is synced: `Origin.synced`.
 *
 *   state       input           next        meaning
 *   working     persisted       working     the counters of the transaction are synced
 *   any         diskFailed      failed      changes are not tracked, and own writes are refused
 *   failed      diskRewrite     rewriting   a new image goes to a new file
 *   rewriting   persisted       rewriting   nothing is synced yet
 *   rewriting   diskRecovered   working     the counters of all answered transactions are synced
 */
import type { Core, DiskStatus } from '../core.js';
import type { StoreInput } from '../machine.js';
import type { SideMarks } from '../partitions/side-marks.js';
import type { Epochs } from '../replication/epochs.js';
import type { Stream } from '../replication/stream.js';
import { BUCKETS } from '../state/key-map.js';
import type { Origin } from '../state/origins.js';
import type { Renaming } from '../state/store-state.js';
import { Image } from './image.js';
import type { StoredRecord, StoredState } from './stored.js';

/** What is durable with a transaction. */
interface Progress {
  readonly counters: readonly (readonly [Origin, number])[];
  readonly plan: number;
  readonly isReady: boolean;
}

/** Number of loaded keys after which a tick reports no further bucket. */
const REPORTS_PER_TICK = 1_024;

export class Persistence {
  private readonly disk: DiskStatus = { state: 'working', plan: 0, hasStore: false };
  private image: Image | undefined;
  private outstanding: Progress | undefined;
  /** The last answered transaction of a new file. */
  private rewritten: Progress | undefined;
  /** What may differ from the image. The steps of a write never change the side, and need not compare it. */
  private touched: 'nothing' | 'entries' | 'side' = 'nothing';
  /** The side as a text, and the id of the plan, as the image has them. */
  private recorded = { side: '', plan: 0 };

  constructor(
    private readonly core: Core,
    private readonly stream: Stream,
    private readonly marks: SideMarks,
    private readonly epochs: Epochs,
  ) {
    core.disk = this.disk;
    core.acks.synced = 0;
  }

  /** Whether a transaction waits for the end of the turn. Half of a choice must not reach the disk (P4). */
  get waits(): boolean {
    return this.touched !== 'nothing' && !this.outstanding && this.image !== undefined && !this.core.isMidway;
  }

  /** The process inherits entries and clock, and writes as a new origin. The disk may lack dots that the last one has sent. */
  load(stored: StoredState): void {
    const { core } = this;
    core.state.entries.reportedBuckets = 0;
    core.time.see(this.newImage().load(stored), core.now.wall);
    for (const record of stored.records.values()) {
      if (record.type === 'plan') this.epochs.plan = { ...record, type: 'retire' };
      if (record.type !== 'side') continue;
      core.epoch = { readyAt: 0, ...record.epoch };
      core.loaded = record.isWhole ? 'whole' : record.isOutdated ? 'outdated' : 'nothing';
      // A mode that no operator has switched comes from the options of this process.
      if (record.recovery.time > 0) core.recovery = record.recovery;
      if (core.isManual) this.marks.merge(record.marks);
    }
    this.disk.plan = core.epoch.next;
    this.recorded = { side: JSON.stringify(this.side()), plan: core.epoch.next };
  }

  /** Subscribers get the loaded entries like those of a first copy, except for those that have expired meanwhile (S6, R7). */
  reportLoaded(): void {
    const { entries } = this.core.state;
    if (entries.expiry.next <= this.core.expiredUpTo) return;
    for (let keys = 0; keys < REPORTS_PER_TICK && entries.reportedBuckets < BUCKETS;)
      keys += entries.reportBucket();
  }

  /** Called at the end of each step. */
  stepped(input: StoreInput): void {
    if (!isOfWrite(input)) this.touched = 'side';
    else if (this.touched === 'nothing') this.touched = 'entries';
    if ((input.type === 'flush' || input.type === 'tick') && this.waits) this.commit();
  }

  persisted(): void {
    const { outstanding } = this;
    this.outstanding = undefined;
    if (this.disk.state === 'working') this.synced(outstanding);
    else this.rewritten = outstanding;
  }

  failed(): void {
    this.disk.state = 'failed';
    this.image = this.outstanding = this.rewritten = this.core.state.entries.table.changed = undefined;
    // Their outcome is unknown, unlike that of the writes that are refused from now on.
    this.core.acks.failAll('the disk of this node has failed; the write may still spread');
  }

  rewrite(): void {
    this.disk.state = 'rewriting';
    this.newImage();
  }

  recovered(): void {
    this.disk.state = 'working';
    this.synced(this.rewritten);
  }

  /** The replica has discarded its store. */
  replaced(): void {
    if (this.image !== undefined) this.newImage();
  }

  renamed(renaming: Renaming): void {
    this.image?.renamed(renaming);
  }

  private newImage(): Image {
    this.recorded = { side: '', plan: 0 };
    // As many keys as a repair from the log merges in one step.
    return (this.image = new Image(this.core.state, this.core.options.recentMax));
  }

  private commit(): void {
    const { core, image } = this;
    if (image === undefined) return;
    if (this.touched === 'side') this.recordSide(image);
    this.touched = 'nothing';
    const changes = image.take();
    const progress = {
      counters: core.state.origins.unsynced().map((origin) => [origin, origin.counter] as const),
      plan: this.recorded.plan,
      isReady: core.hasStore,
    };
    if (changes !== undefined) {
      this.outstanding = progress;
      core.effects.push({ type: 'persist', changes });
    } else if (this.disk.state === 'working') this.synced(progress);
  }

  private recordSide(image: Image): void {
    const { plan } = this.epochs;
    const side = this.side();
    const recorded = { side: JSON.stringify(side), plan: plan?.id ?? 0 };
    if (recorded.side !== this.recorded.side) image.record('side', side);
    if (recorded.plan !== this.recorded.plan) image.record('plan', plan && { ...plan, type: 'plan' });
    this.recorded = recorded;
  }

  private side(): StoredRecord {
    const { epoch, recovery, isHolder, loaded } = this.core;
    const isOutdated = !isHolder && loaded === 'outdated';
    return { type: 'side', isWhole: isHolder, isOutdated, epoch, recovery, marks: this.marks.list() };
  }

  private synced(progress: Progress | undefined): void {
    if (progress === undefined) return;
    const { peers, acks, state } = this.core;
    this.disk.plan = progress.plan;
    this.disk.hasStore = progress.isReady;
    for (const [origin, counter] of progress.counters) {
      // The origin may have retired meanwhile.
      origin.synced = Math.min(counter, origin.counter);
      const writer = peers.get(origin.replica.incarnation);
      if (writer !== undefined) this.stream.scheduleAck(writer);
    }
    acks.synced = state.origins.self.synced;
    acks.review();
  }
}

function isOfWrite(input: StoreInput): boolean {
  if (input.type === 'message') return input.message.type === 'deltas' || input.message.type === 'ack';
  return (
    input.type === 'write' || input.type === 'delete' || input.type === 'flush' || input.type === 'persisted'
  );
}
