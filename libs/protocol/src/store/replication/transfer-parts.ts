/** The parts of a transfer: their size, and the format of a key. */
import type { KeyState, WireSibling } from '../message-parts.js';
import { textOf, type Entry, type Sibling } from '../state/entry.js';
import type { ReplicaList } from '../state/replica-list.js';

const LOOKS_PER_PART = 4_096;
/**
 * Keys in the parts for an empty store. Their number doubles from `FIRST_KEYS` to `COLD_KEYS`, and then grows by `MORE_KEYS`. A
 * process that has just started needs several times as long for each key, until V8 has compiled the code.
 */
const FIRST_KEYS = 32;
const COLD_KEYS = 256;
const MORE_KEYS = 8;

/** Limits the size of a part. Large parts would block the sender and the receiver (S7). */
export class PartLimit {
  private bytes = 0;
  private keys = 0;
  private looks = 0;
  private readonly bytesMax: number;
  private readonly keysMax: number;

  /** `seq`: number of the part. */
  constructor(
    { batchBytesMax, batchEntriesMax }: { readonly batchBytesMax: number; readonly batchEntriesMax: number },
    seq: number,
    isBlank: boolean,
  ) {
    this.bytesMax = batchBytesMax;
    this.keysMax = isBlank
      ? Math.min(batchEntriesMax, FIRST_KEYS * 2 ** seq, COLD_KEYS + MORE_KEYS * seq)
      : batchEntriesMax;
  }

  get hasRoom(): boolean {
    return this.bytes < this.bytesMax && this.keys < this.keysMax && this.looks < LOOKS_PER_PART;
  }

  /** Whether a bucket with this number of keys fits. Its rest would otherwise need a message of its own. */
  fits(keys: number): boolean {
    return this.keys === 0 || this.keys + keys <= this.keysMax;
  }

  /** Also limits the number of inspected keys, because they take time as well. */
  look(keys: number): void {
    this.looks += keys;
  }

  count(state: KeyState): KeyState {
    this.keys++;
    this.bytes += state.key.length;
    for (const { value } of state.siblings) this.bytes += textOf(value).length;
    return state;
  }
}

export function stateOf(key: string, entry: Entry | undefined, names: ReplicaList): KeyState {
  if (entry === undefined) return { key, siblings: [] };
  if (entry.siblings === undefined) return { key, siblings: [wireOf(entry, names)] };
  return { key, siblings: entry.siblings.map((sibling) => wireOf(sibling, names)) };
}

function wireOf({ origin, counter, value, time, expiresAt }: Sibling, names: ReplicaList): WireSibling {
  return { origin: names.number(origin), counter, value, time, expiresAt };
}
