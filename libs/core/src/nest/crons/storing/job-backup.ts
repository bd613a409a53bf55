/** The records of jobs and schedules in an export (R8). The data of a schedule is a value there, and not its bytes. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, STORE_DEFAULTS, type CronRecord, type JobRegister } from '@nest-cluster/protocol';
import { checkKey, StoreValue } from '../../../planes/index.js';
import { isRecord, messageOf } from '../../../ports/unknown-value.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import type { Existing, Forecast, Outcome } from '../../store/backup/backup-options.js';
import { invalidFile, type Item } from '../../store/backup/export-file.js';
import { StoreBackup, type RecordBackup } from '../../store/backup/store-backup.js';
import { NOTICE_KEY } from './indexed/switched-records.js';
import { JobRecords } from './job-records.js';
import {
  DATA_BYTES_MAX,
  dataOf,
  decoded,
  type StoredRecord,
  encoded,
  idOf,
  isCronRecord,
  isScheduleKey,
} from './records.js';

@Injectable()
export class JobBackup implements RecordBackup {
  /** What the index had for the items of an import. */
  private readonly fetched = new WeakMap<Item, StoredRecord | undefined>();

  constructor(
    @Inject(JobRecords) private readonly records: JobRecords,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(StoreBackup) backup: StoreBackup,
  ) {
    backup.jobs = this;
  }

  get isUnlimited(): boolean {
    return this.records.index.isActive;
  }

  keys(): readonly string[] {
    const methods = [...this.records.methods()].filter((method) => !this.isIndexed(method));
    return methods.flatMap((method) => [...this.records.keysOf(method)]);
  }

  read(key: string): Item | undefined {
    return itemOf(key, this.known(key));
  }

  readIndexed(): { readonly count: number; readonly items: AsyncIterable<Item> } {
    const { index } = this.records;
    const counts = index.isActive ? [...index.counts.read().values()] : [];
    const count = counts.reduce((sum, each) => sum + (each?.schedules ?? 0), 0);
    return { count, items: this.indexedItems(index.isActive) };
  }

  async prepare(items: readonly Item[]): Promise<void> {
    const { index } = this.records;
    const schedules = items.filter(({ type, key }) => type === 'job' && isScheduleKey(key));
    if (schedules.length === 0 || !index.isChosen || !(await index.awaitSwitch())) return;
    await Promise.all(schedules.map(async (item) => this.fetched.set(item, await index.read(item.key))));
  }

  checker(existing: Existing): (item: Item) => Forecast {
    const checkRoom = this.records.roomChecker();
    return (item) => {
      const { key } = item;
      const current = this.isIndexed(key)
        ? orUnreadable(key, () => decoded(this.fetched.get(item)))
        : this.known(key);
      const record = restored(current, recordOf(item), existing, this.clock.now());
      if (record === undefined || key === NOTICE_KEY) return 'kept';
      encoded(record);
      checkRoom(key, record);
      return current ? 'replaced' : 'added';
    };
  }

  async write(item: Item, existing: Existing): Promise<Outcome> {
    // A node of version 0.2 exports it like a schedule.
    if (item.key === NOTICE_KEY) return 'kept';
    const saved = recordOf(item);
    const record = await this.records.change(
      item.key,
      (current) => restored(current, saved, existing, this.clock.now()),
      this.isIndexed(item.key),
    );
    return record ? 'written' : 'kept';
  }

  private isIndexed(key: string): boolean {
    return isScheduleKey(key) && this.records.index.isActive;
  }

  private async *indexedItems(wasIndexed: boolean): AsyncGenerator<Item> {
    const { index } = this.records;
    if (!wasIndexed && (await index.readMarker()))
      throw new ClusterError(
        'CLUSTER_STOPPED',
        'the export is incomplete, because the schedules have moved to the index meanwhile; repeat it',
      );
    if (!wasIndexed) return;
    for await (const [key, stored] of index.list(undefined, false, '', Infinity)) {
      const item = itemOf(
        key,
        orUnreadable(key, () => decoded(stored)),
      );
      if (item) yield item;
    }
  }

  private known(key: string): CronRecord | undefined {
    return orUnreadable(key, () => this.records.peek(key));
  }
}

function itemOf(key: string, record: CronRecord | undefined): Item | undefined {
  if (record === undefined || record.isCancelled) return undefined;
  const definition = record.definition && { ...record.definition, data: dataOf(record) };
  return { type: 'job', key, value: { ...record, ...(definition && { definition }) } };
}

function orUnreadable(key: string, read: () => JobRegister | undefined): CronRecord | undefined {
  try {
    return read()?.record;
  } catch (cause) {
    throw new ClusterError(
      'CLUSTER_ENTRY_UNREADABLE',
      `the record of ${idOf(key)} cannot be read: ${messageOf(cause)}`,
    );
  }
}

/** Undefined if the record stays. A run in this cluster goes on, and a tick that it has claimed is not claimed again (C2). */
function restored(
  current: CronRecord | undefined,
  saved: CronRecord,
  existing: Existing,
  now: number,
): CronRecord | undefined {
  if (current === undefined) return saved;
  const { run, last, askedAt, isPaused, definition, isCancelled } = current;
  const token = Math.max(current.token ?? 0, saved.token ?? 0);
  const hasBegun = (run ?? last ?? askedAt) !== null;
  // Each job gets an empty record as soon as the application starts.
  const exists = !isCancelled && (hasBegun || isPaused || definition !== undefined);
  // A frequent job runs before anyone can import its pause.
  if (exists && existing === 'keep')
    return saved.isPaused && !isPaused ? { ...current, isPaused: true } : undefined;
  const isOtherSchedule =
    definition !== undefined && (current.plan !== saved.plan || definition.at !== saved.definition?.at);
  if (isCancelled || isOtherSchedule)
    return { ...saved, token, run: run?.owner ? { ...run, isReplaced: true } : saved.run };
  if (!hasBegun || ((run ?? askedAt) === null && saved.upTo > current.upTo)) return { ...saved, token };
  return {
    ...current,
    ...(saved.definition && { definition: saved.definition }),
    isPaused: saved.isPaused,
    // Ticks during a pause do not run later.
    upTo: Math.max(current.upTo, saved.upTo, isPaused ? now : 0),
  };
}

/** No node will report the end of a saved run, so it counts as interrupted. */
function recordOf({ key, value }: Item): CronRecord {
  const record =
    isRecord(value) && isScheduleKey(key)
      ? { ...value, definition: definitionOf(value['definition']) }
      : value;
  if (!/^(cron:|schedule:[^/]+\/)./s.test(key) || !isCronRecord(record))
    throw invalidFile('has a damaged record of a job; export or copy it again');
  checkKey(idOf(key), STORE_DEFAULTS.keyBytesMax);
  return { ...record, run: record.run && { ...record.run, owner: null } };
}

function definitionOf(saved: unknown): object | null {
  if (!isRecord(saved)) return null;
  return {
    ...saved,
    data: saved['data'] === undefined ? '' : StoreValue.of(saved['data'], DATA_BYTES_MAX).text,
  };
}
