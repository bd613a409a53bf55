/**
 * What the leader-only listeners store: beside the records of jobs, and in a space of its own. No export has it, because it describes
 * the writes of one cluster.
 */
import { hash } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { StoreValue } from '../codecs/store-value.js';
import { repeatOnConflict } from '../support/repeat-on-conflict.js';
import { Decisions } from '../coordination/decisions.js';
import { EngineRecords } from '../jobs/storing/engine-records.js';
import type { StoredRecord } from '../jobs/storing/keys-and-encoding.js';
import { RegisterRecords, type RecordListener } from '../jobs/storing/record-store.js';
import { LocalNode } from '../node/local-node.js';

const SPACE = 'listener';
/** Only a leader and its predecessors write a record. */
const CONFLICTS_MAX = 8;
/** So many characters of a name fit into a key, whatever their size. */
const NAME_MAX = 100;

export type RecordKind = 'position' | 'attempts';

export function recordKeyOf(kind: RecordKind, listener: string): string {
  return `${SPACE}:${kind}:${listener.length > NAME_MAX ? hash('sha256', listener) : listener}`;
}

/** Returns the next value of a record. Null deletes it, and undefined leaves it. */
type Update = (value: unknown) => object | null | undefined;

@Injectable()
export class ListenerRecords {
  /** The latest state of each record that this node knows. A conflict corrects it. */
  private readonly known = new Map<string, StoredRecord>();
  private readonly watchers = new Map<string, () => void>();
  private store: EngineRecords | RegisterRecords;

  constructor(@Inject(Decisions) decisions: Decisions, @Inject(LocalNode) node: LocalNode) {
    const learn: RecordListener = (key, stored) => {
      this.keep(key, stored);
      this.watchers.get(key)?.();
    };
    this.store = new RegisterRecords(decisions, learn, [SPACE]);
    node.register('records of listeners', {
      bound: ({ records }) => {
        if (records) this.store = new EngineRecords(records.engine, learn, [SPACE]);
      },
    });
  }

  listKeys(kind: RecordKind): string[] {
    return [...this.known.keys()].filter((key) => key.startsWith(recordKeyOf(kind, '')));
  }

  watch(key: string, changed: () => void): void {
    this.watchers.set(key, changed);
  }

  /** The current value. An engine's `revision` is that of the store. */
  async read(key: string): Promise<{ readonly value: unknown; readonly revision: number }> {
    const stored = this.keep(key, await this.store.read(key));
    return { value: valueOf(stored), revision: Math.abs(stored?.revision ?? 0) };
  }

  /** Takes one request, unless another node has changed the record. `update` is then called again. */
  async change(key: string, update: Update): Promise<void> {
    const last = await repeatOnConflict(CONFLICTS_MAX, this.known.get(key), async (stored) => {
      const value = update(valueOf(stored));
      if (value === undefined || (value === null && stored === undefined)) return undefined;
      const written = await this.store.write(key, value, stored?.revision, 'call');
      this.keep(key, written.register);
      return written;
    });
    if (last?.type === 'conflict')
      throw new ClusterError('CLUSTER_BUSY', `too many nodes change ${key} at once; nothing was written`);
  }

  private keep(key: string, stored: StoredRecord | undefined): StoredRecord | undefined {
    if (stored) this.known.set(key, stored);
    else this.known.delete(key);
    return stored;
  }
}

function valueOf(stored: StoredRecord | undefined): unknown {
  return stored && new StoreValue(stored.value).copy();
}
