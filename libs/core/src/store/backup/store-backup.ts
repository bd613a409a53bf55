/**
 * Export and import (R8). An import reads its file twice. The first reading verifies it and keeps a digest of each batch. The second
 * one makes ordinary writes, and only of batches that have the same digest. Pauses are written before all else, wherever the file has them (R10).
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, WEB_SESSION_PREFIX } from '@nest-cluster/protocol';
import { inBatches } from '../../support/in-slices.js';
import type { Runtime } from '../../support/runtime.js';
import { messageOf } from '../../support/unknown-value.js';
import { Decisions } from '../../coordination/decisions.js';
import { checkFences } from '../../leadership/current-work.js';
import { LocalNode } from '../../node/local-node.js';
import { flagOption, invalidOption, noteUnknown } from '../../options/call-options.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { SessionBackup } from '../records/session-backup.js';
import { ChosenWrites } from '../chosen-writes.js';
import { StoreAccess } from '../store-access.js';
import { StoreBudget } from '../store-budget.js';
import type {
  Existing,
  Forecast,
  Outcome,
  StoreExportOptions,
  StoreImportOptions,
  StoreImportResult,
  StoreImportSource,
} from './backup-options.js';
import { EntryBackup, type Room } from './entry-backup.js';
import {
  invalidFile,
  readExport,
  writeExport,
  type Batch,
  type EntryItem,
  type Item,
} from './export-file.js';
import { textOf } from './file-text.js';
import { ImportMarks } from './import-marks.js';
import { readImportRequest, readPrefix, type ImportRequest } from './import-request.js';
import { TransientKeys } from './transient-keys.js';

/** The records of jobs and schedules, which a later feature owns. */
export interface RecordBackup {
  keys(): readonly string[];
  read(key: string): Item | undefined;
  /** The schedules that `keys` leaves out because only the engine has them, and about how many they are. Call it in the same turn. */
  readIndexed(isOwnCopy: boolean): { readonly count: number; readonly items: AsyncIterable<Item> };
  /** The budget of the store does not limit the records. */
  readonly isUnlimited: boolean;
  /** Fetches what the checker needs for these items. */
  prepare(items: readonly Item[]): Promise<void>;
  /** A function that is given all records in turn, and throws what their writes would throw. */
  checker(existing: Existing): (item: Item) => Forecast;
  /** The item pauses work that could start during the import. Call it after `prepare`. */
  isUrgentPause(item: Item): boolean;
  write(item: Item, existing: Existing): Promise<Outcome>;
}

/** What the first reading has found. */
interface Plan extends Record<Forecast | 'total' | 'skipped', number> {
  readonly digests: string[];
  readonly keys: string[];
  readonly replacedKeys: string[];
  readonly room: Room;
  readonly pauses: Map<string, Item>;
  /** The export or the import has a prefix. */
  isPartial: boolean;
}

/** A dry run lists so many keys. */
const LISTED_KEYS = 100;
/** Further pauses of single schedules are written in the order of the file. */
const PAUSES_MAX = 10_000;

@Injectable()
export class StoreBackup {
  private jobs!: RecordBackup;
  private afterImport: (() => Promise<void>) | undefined;

  constructor(
    @Inject(EntryBackup) private readonly entries: EntryBackup,
    @Inject(SessionBackup) private readonly sessions: SessionBackup,
    @Inject(TransientKeys) private readonly transient: TransientKeys,
    @Inject(ImportMarks) private readonly marks: ImportMarks,
    @Inject(StoreAccess) private readonly access: StoreAccess,
    @Inject(ChosenWrites) private readonly writes: ChosenWrites,
    @Inject(StoreBudget) private readonly budget: StoreBudget,
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {}

  /** The jobs register while Nest creates the providers. */
  registerJobs(jobs: RecordBackup): void {
    this.jobs = jobs;
  }

  /** An import of the export of a whole cluster awaits `afterImport`. */
  registerLastStep(afterImport: () => Promise<void>): void {
    this.afterImport = afterImport;
  }

  markTransient(prefix: string): void {
    if (readPrefix(prefix) === '') throw invalidOption('prefix', prefix, 'a text that is not empty');
    this.transient.addPrefix(prefix);
  }

  async *export(options: StoreExportOptions): AsyncGenerator<string> {
    noteUnknown('store.export()', options, ['prefix', 'includeTransient', 'ownCopy']);
    const prefix = readPrefix(options.prefix);
    const includeTransient = flagOption(
      'includeTransient',
      options.includeTransient,
      this.transient.coversKey(prefix),
    );
    const isOwnCopy = flagOption('ownCopy', options.ownCopy, false);
    await this.access.outlastJoin();
    const { running } = this.node;
    await (isOwnCopy ? this.tryToCatchUp() : this.catchUp());
    const keys = await this.entries.keys(
      (key) => key.startsWith(prefix) && (includeTransient || !this.transient.coversKey(key)),
    );
    const jobs = prefix === '' ? this.jobs.keys() : [];
    const indexed = prefix === '' ? this.jobs.readIndexed(isOwnCopy) : undefined;
    const about = {
      cluster: this.options.cluster,
      at: new Date(this.runtime.wall()),
      prefix,
      expected: keys.size + jobs.length + (indexed?.count ?? 0),
    };
    const hasSessions =
      includeTransient && (WEB_SESSION_PREFIX.startsWith(prefix) || prefix.startsWith(WEB_SESSION_PREFIX));
    const items = hasSessions
      ? this.itemsWithSessions(prefix, keys, jobs)
      : this.items(keys, jobs, includeTransient);
    for await (const text of writeExport(about, joined(items, indexed?.items ?? []), this.runtime)) {
      // A node without its store finds no entries, and the file would end as if it were complete.
      if (this.node.running !== running || !this.access.isReady || !this.decisions.registers.isRunning)
        throw new ClusterError(
          'CLUSTER_STOPPED',
          'the export is incomplete, because this node has left the cluster; repeat it',
        );
      yield text;
    }
  }

  async import(open: StoreImportSource, options: StoreImportOptions): Promise<StoreImportResult> {
    const request = readImportRequest(open, options);
    const plan = await this.verify(request).catch((error: unknown) => {
      throw explained('nothing was imported', error);
    });
    const { digests, keys, room, pauses, total, skipped, added, replaced, kept, expired } = plan;
    const scope = { ...request, file: digests.at(-1) ?? '' };
    const result = { total, written: 0, kept: 0, expired: 0, ...(skipped > 0 && { skipped }) };
    if (request.dryRun)
      return {
        ...result,
        written: added + replaced,
        kept,
        expired,
        dryRun: { replaced, keys, replacedKeys: plan.replacedKeys },
      };
    try {
      options.onProgress?.({ ...result });
      request.signal?.throwIfAborted();
      checkFences();
      await this.marks.noteBeginning(scope);
      await this.write([...pauses.values()], request.existing, room, result);
      for await (const items of this.readAgain(request, digests)) {
        request.signal?.throwIfAborted();
        for (const kind of ['entry', 'job'])
          await this.write(
            items.filter(({ type, key }) => type === kind && !(type === 'job' && pauses.has(key))),
            request.existing,
            room,
            result,
          );
        options.onProgress?.({ ...result });
      }
      if (!plan.isPartial) await this.afterImport?.();
      await this.marks.noteEnd(scope, total === 0);
    } catch (error) {
      const done = result.written + result.kept + result.expired + skipped;
      throw explained(`the import stopped after ${done} of ${total} items, and can be repeated`, error);
    }
    return result;
  }

  /** A file that lacks acknowledged writes would pass for a good backup (R13). */
  private async catchUp(): Promise<void> {
    // A node without the store fails before it waits for the others.
    this.access.readable();
    try {
      await Promise.all([this.access.catchUp(), this.askLeader()]);
    } catch (error) {
      throw explained(
        'nothing was exported, because this node may lack acknowledged writes. Ask another node, or pass ownCopy=true for the copy of this one. While an engine with indexed schedules is down, that needs a prefix too',
        error,
        '. The cause: ',
      );
    }
  }

  /** Without a leader, the copy of this node can still be saved, and a file can be verified. */
  private async tryToCatchUp(): Promise<void> {
    this.access.readable();
    const hasCopy = this.writes.current.hasConditionalEntries;
    if (hasCopy && this.decisions.leaderName === '') return;
    try {
      await this.askLeader();
    } catch (error) {
      if (!hasCopy) throw error;
    }
  }

  /** The changes of the leader arrive before its answer. */
  private askLeader(): Promise<unknown> {
    return this.decisions.execute({ type: 'read', key: 'store:' }, undefined, { allowsBestEffort: true });
  }

  /** Jobs come last, so those that run during an import find the entries. */
  private *items(keys: Iterable<string>, jobs: Iterable<string>, includeTransient: boolean): Iterable<Item> {
    for (const [source, names] of [
      [this.entries, keys],
      [this.jobs, jobs],
    ] as const)
      for (const name of names) {
        const item = source.read(name);
        if (item !== undefined && !this.omits(item, includeTransient)) yield item;
      }
  }

  private async *itemsWithSessions(
    prefix: string,
    keys: ReadonlySet<string>,
    jobs: Iterable<string>,
  ): AsyncIterable<Item> {
    yield* this.sessions.readItems(prefix, keys);
    yield* this.items(keys, jobs, true);
  }

  private omits(item: Item, includeTransient: boolean): boolean {
    return item.type === 'entry' && this.transient.omitsEntry(item, includeTransient);
  }

  private async verify(request: ImportRequest): Promise<Plan> {
    const { existing, includeTransient } = request;
    this.decisions.check(true, true);
    await this.access.outlastJoin();
    await this.tryToCatchUp();
    const room = await this.entries.room();
    const checkJob = this.jobs.checker(existing);
    const plan: Plan = {
      digests: [],
      keys: [],
      replacedKeys: [],
      room,
      pauses: new Map(),
      isPartial: request.prefix !== '',
      total: 0,
      skipped: 0,
      added: 0,
      replaced: 0,
      kept: 0,
      expired: 0,
    };
    const check = (item: Item): Forecast =>
      item.type === 'entry' ? this.entries.check(item, existing, room) : checkJob(item);
    for await (const { items, digest, isPartial } of this.read(request, !request.acceptEdits)) {
      plan.isPartial ||= isPartial;
      plan.digests.push(digest);
      plan.total += items.length;
      await this.jobs.prepare(items);
      const ofRecords = await this.sessions.checkItems(includeTransient ? items : [], existing);
      for (const item of items)
        try {
          const forecast = this.omits(item, includeTransient)
            ? 'skipped'
            : (ofRecords.get(item) ?? check(item));
          plan[forecast]++;
          const hasRoom = plan.pauses.size < PAUSES_MAX || !item.key.startsWith('schedule:');
          if (hasRoom && this.jobs.isUrgentPause(item)) plan.pauses.set(item.key, item);
          if ((forecast === 'added' || forecast === 'replaced') && plan.keys.length < LISTED_KEYS)
            plan.keys.push(item.key);
          if (forecast === 'replaced' && plan.replacedKeys.length < LISTED_KEYS)
            plan.replacedKeys.push(item.key);
        } catch (error) {
          throw explained(JSON.stringify(item.key.slice(0, 200)), error);
        }
    }
    if (plan.total === 0 && request.prefix !== '' && !request.dryRun)
      throw invalidFile(`has no key with the prefix ${JSON.stringify(request.prefix)}; check its spelling`);
    this.entries.checkBudget(room);
    return plan;
  }

  /** Yields the items that have the prefix. */
  private async *read({ open, prefix, signal }: ImportRequest, isChecked: boolean): AsyncGenerator<Batch> {
    const options = {
      valueBytesMax: this.options.store.maxValueBytes,
      storeBytesMax: this.budget.bytesMax,
      isChecked,
      areJobsUnlimited: () => this.jobs.isUnlimited,
      signal,
    };
    const isChosen = ({ type, key }: Item): boolean =>
      type === 'entry' ? key.startsWith(prefix) : prefix === '';
    for await (const batch of readExport(textOf(await open()), options, this.runtime))
      yield { ...batch, items: batch.items.filter(isChosen) };
  }

  private async *readAgain(
    request: ImportRequest,
    digests: readonly string[],
  ): AsyncGenerator<readonly Item[]> {
    let index = 0;
    try {
      for await (const { items, digest } of this.read(request, false)) {
        if (digest !== digests[index++]) throw invalidFile('has changed');
        yield items.filter((item) => !this.omits(item, request.includeTransient));
      }
    } catch (error) {
      request.signal?.throwIfAborted();
      throw explained(
        'the source must give the same file in a new stream each time, but at the second reading',
        error,
        ' ',
      );
    }
  }

  /** Waits for all writes that have begun, so the numbers are final when it rejects. Half of `writesMax` is left to the application. */
  private async write(
    items: readonly Item[],
    existing: Existing,
    room: Room,
    counts: Record<Outcome, number>,
  ): Promise<void> {
    const errors: unknown[] = [];
    const ofRecords = await this.sessions.checkItems(items, existing);
    const writeEntry = (item: EntryItem): Promise<Outcome> =>
      ofRecords.has(item)
        ? this.sessions.writeItem(item, existing)
        : this.entries.write(item, existing, room);
    await inBatches(items, Math.ceil(this.options.store.writesMax / 2), this.runtime, async (item) => {
      if (errors.length > 0) return;
      try {
        checkFences();
        counts[await (item.type === 'entry' ? writeEntry(item) : this.jobs.write(item, existing))]++;
      } catch (error) {
        errors.push(error);
      }
    });
    if (errors.length > 0) throw errors[0];
  }
}

async function* joined(...parts: readonly (AsyncIterable<Item> | Iterable<Item>)[]): AsyncGenerator<Item> {
  for (const part of parts) yield* part;
}

function explained(context: string, cause: unknown, separator = ': '): ClusterError {
  const code = cause instanceof ClusterError ? cause.code : 'CLUSTER_IMPORT_INVALID';
  return new ClusterError(code, context + separator + messageOf(cause), { cause });
}
