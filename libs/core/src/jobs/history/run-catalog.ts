/**
 * The part of the history that each node has a copy of: a `MethodHistory` for each method, and the nodes that write runs. It is kept
 * where the records of jobs are, under keys of its own.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { Subject } from 'rxjs';
import { StoreValue } from '../../codecs/store-value.js';
import { repeatOnConflict } from '../../support/repeat-on-conflict.js';
import { isRecord } from '../../support/unknown-value.js';
import { Decisions } from '../../coordination/decisions.js';
import { LocalNode } from '../../node/local-node.js';
import { EngineRecords } from '../storing/engine-records.js';
import { RegisterRecords, type RecordListener } from '../storing/record-store.js';
import type { StoredRecord } from '../storing/keys-and-encoding.js';
import type { MethodHistory } from './method-history.js';
import { hashMethod } from './run-rows.js';
import type { ReservedStore } from '../../backend/mirrored-store.js';

const SPACE = 'runs';
const WRITERS_KEY = `${SPACE}:writers`;
/** Each conflict means that another node has written the entry. */
const CONFLICTS_MAX = 32;

/** Returns its argument to leave the entry as it is. Undefined stands for no entry. */
type Change<Value> = (value: Value | undefined) => Value | undefined;

@Injectable()
export class RunCatalog {
  private readonly stored = new Map<string, StoredRecord>();
  private readonly histories = new Map<string, MethodHistory>();
  private store: RegisterRecords | EngineRecords;
  private engine: ReservedStore | undefined;
  /** Emits when the copy gets a history that it did not have. */
  readonly additions = new Subject<void>();

  constructor(@Inject(Decisions) decisions: Decisions, @Inject(LocalNode) node: LocalNode) {
    const learn: RecordListener = (key, stored) => this.learn(key, stored);
    this.store = new RegisterRecords(decisions, learn, [SPACE]);
    node.register('catalog of runs', {
      bound: ({ records }) => {
        this.engine = records?.engine;
        if (records) this.store = new EngineRecords(records.engine, learn, [SPACE]);
      },
    });
  }

  /** The incarnations that may have runs which are not stored yet. */
  get writers(): readonly string[] {
    return readWriters(this.stored.get(WRITERS_KEY)) ?? [];
  }

  /** The era of the engine that keeps the catalog, if it has one. */
  get era(): string | undefined {
    return this.engine?.era;
  }

  list(): MethodHistory[] {
    return [...this.histories.values()];
  }

  find(method: string): MethodHistory | undefined {
    return this.histories.size === 0 ? undefined : this.histories.get(keyOfHistory(method));
  }

  /** Rejects if this node is cut off, so that its copy may be outdated. */
  async checkContact(): Promise<void> {
    await this.store.read(WRITERS_KEY);
  }

  /** Like `find`, but asks the store. */
  async read(method: string): Promise<MethodHistory | undefined> {
    return readHistory(await this.store.read(keyOfHistory(method)));
  }

  change(method: string, change: Change<MethodHistory>): Promise<void> {
    return this.changeEntry(keyOfHistory(method), readHistory, change);
  }

  setWriter(incarnation: string, writes: boolean): Promise<void> {
    return this.changeEntry(WRITERS_KEY, readWriters, (writers) => {
      if ((writers ?? []).includes(incarnation) === writes) return writers;
      const next = writes
        ? [...(writers ?? []), incarnation]
        : writers?.filter((each) => each !== incarnation);
      return next?.length ? next : undefined;
    });
  }

  private async changeEntry<Value extends object>(
    key: string,
    read: (stored: StoredRecord | undefined) => Value | undefined,
    change: Change<Value>,
  ): Promise<void> {
    const last = await repeatOnConflict(CONFLICTS_MAX, this.stored.get(key), (stored) => {
      const current = read(stored);
      const next = change(current);
      return next === current ? undefined : this.store.write(key, next ?? null, stored?.revision);
    });
    if (last?.type === 'conflict')
      throw new ClusterError('CLUSTER_BUSY', 'too many nodes change the history of runs at once');
  }

  private learn(key: string, stored: StoredRecord | undefined): void {
    if (stored) this.stored.set(key, stored);
    else this.stored.delete(key);
    const history = readHistory(stored);
    if (history === undefined) return void this.histories.delete(key);
    const isNew = !this.histories.has(key);
    this.histories.set(key, history);
    if (isNew) this.additions.next();
  }
}

function keyOfHistory(method: string): string {
  return `${SPACE}:${hashMethod(method)}`;
}

function readHistory(stored: StoredRecord | undefined): MethodHistory | undefined {
  const value = stored && new StoreValue(stored.value).copy();
  return isHistory(value) ? value : undefined;
}

function isHistory(value: unknown): value is MethodHistory {
  if (!isRecord(value)) return false;
  const { method, keepMs, since, recent } = value;
  return typeof method === 'string' && typeof keepMs === 'number' && isRecord(since) && isRecord(recent);
}

function readWriters(stored: StoredRecord | undefined): readonly string[] | undefined {
  const value = stored && new StoreValue(stored.value).copy();
  return Array.isArray(value) ? value.map(String) : undefined;
}
