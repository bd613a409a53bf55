/**
 * Accepts or rejects writes of the application (S1, S7, P2).
 */
import type { ClusterErrorCode } from '../../error.js';
import type { Core } from '../core.js';
import type { AckLevel } from '../machine.js';
import { siblingsOf, type Entry, type StoredValue } from '../state/entry.js';
import { hasExpired } from '../state/resolve.js';
import { counterIn, type VersionVector } from '../state/version-vector.js';
import type { Stream } from './stream.js';

interface Clearing {
  readonly id: number;
  readonly ack: AckLevel;
  readonly entries: Iterator<readonly [string, Entry]>;
  /** The known dots at the start. Later writes are not deleted. */
  readonly known: VersionVector;
}

/** Number of keys that a `clear` inspects per tick. */
const CLEARS_PER_TICK = 512;

/** Maximum size of the values that wait for the next transaction of the disk. */
const UNSYNCED_BYTES_MAX = 64 * 1024 * 1024;

const DROPPED = 'an operator keeps another side of the partition, which drops this write';

interface Held {
  readonly id: number;
  readonly until: number;
  readonly repeat: () => void;
}

export class Writing {
  /**
   * During a `keep`, the dropped side refuses writes. The kept side holds them back, because they would be concurrent with the values
   * that the executor writes again (P4).
   */
  private mode: 'open' | 'holding' | 'refusing' = 'open';
  private held: Held[] = [];
  /** Voters that are up, including this node. */
  up = 1;
  private clearing: Clearing[] = [];

  constructor(
    private readonly core: Core,
    private readonly stream: Stream,
  ) {}

  get hasWork(): boolean {
    return this.clearing.length > 0;
  }

  /** False for a write that is refused anyway, so that its caller learns the reason at once. */
  lacksQuorum(ack: AckLevel): boolean {
    const { acks, isServing, hasFailedDisk } = this.core;
    if (!acks.lacksNodes(ack)) return false;
    return isServing && !hasFailedDisk && this.mode !== 'refusing' && !this.isReadOnly;
  }

  write(id: number, key: string, value: StoredValue, ttlMs: number, ack: AckLevel): void {
    if (this.refuses(id)) return;
    if (this.mode === 'holding') return this.hold(id, this.write.bind(this, id, key, value, ttlMs, ack));
    this.stream.write(id, key, value, ttlMs, ack);
  }

  fill(id: number, key: string, value: StoredValue, time: number, ack: AckLevel): void {
    if (this.refuses(id)) return;
    if (this.mode === 'holding') return this.hold(id, this.fill.bind(this, id, key, value, time, ack));
    const { state, acks, now } = this.core;
    const entry = state.entries.table.get(key);
    const latest = entry && siblingsOf(entry)[0];
    if (latest?.origin === state.origins.self.index && latest.time === time && !hasExpired(latest, now.wall))
      this.stream.appendWrite(key, value, latest.expiresAt && latest.expiresAt - Math.floor(now.wall), time);
    acks.add(id, this.core.counter, ack, now.mono);
    acks.review();
  }

  /** Deleting a missing key creates no dot. The call still waits for the requested acknowledgements of earlier writes. */
  delete(id: number, key: string, ack: AckLevel): void {
    if (this.refuses(id)) return;
    if (this.mode === 'holding') return this.hold(id, this.delete.bind(this, id, key, ack));
    const { state, acks, now } = this.core;
    if (state.entries.table.has(key)) return this.stream.write(id, key, undefined, 0, ack);
    acks.add(id, this.core.counter, ack, now.mono);
    acks.review();
  }

  clear(id: number, ack: AckLevel): void {
    if (this.refuses(id)) return;
    if (this.mode === 'holding') return this.hold(id, this.clear.bind(this, id, ack));
    const { entries, knowledge } = this.core.state;
    this.clearing.push({ id, ack, entries: entries.table[Symbol.iterator](), known: knowledge.highest() });
    this.work();
  }

  work(): void {
    for (let [first] = this.held; first && first.until <= this.core.now.mono; [first] = this.held) {
      this.held.shift();
      this.fail(
        first.id,
        'CLUSTER_STORE_NOT_READY',
        'a choice for a partition is in progress; nothing was written',
      );
    }
    const [clearing] = this.clearing;
    if (clearing === undefined) return;
    for (let count = 0; count < CLEARS_PER_TICK; count++) {
      const { value: next, done } = clearing.entries.next();
      if (done === true) return this.cleared(clearing);
      const [key, entry] = next;
      const isOlder = siblingsOf(entry).every(
        ({ origin, counter }) => counter <= counterIn(clearing.known, origin),
      );
      if (isOlder) this.stream.appendWrite(key, undefined, 0);
    }
  }

  pause(mode: 'holding' | 'refusing'): void {
    this.mode = mode;
    if (mode === 'refusing') this.core.acks.failAll(DROPPED);
    // A `clear` would take the values that are written again for later writes, so it starts again.
    for (const { id, ack } of this.clearing.splice(0))
      if (mode === 'holding') this.clear(id, ack);
      else this.fail(id, 'CLUSTER_QUORUM_UNAVAILABLE', DROPPED);
  }

  resume(): void {
    this.mode = 'open';
    for (const { repeat } of this.held.splice(0)) repeat();
  }

  private hold(id: number, repeat: () => void): void {
    this.held.push({ id, repeat, until: this.core.now.mono + this.core.options.writeTimeoutMs });
  }

  private cleared(clearing: Clearing): void {
    const { acks, now } = this.core;
    this.clearing.shift();
    acks.add(clearing.id, this.core.counter, clearing.ack, now.mono);
    acks.review();
  }

  private refuses(id: number): boolean {
    const { acks, options, isServing, hasFailedDisk, state } = this.core;
    if (!isServing) return this.fail(id, 'CLUSTER_STORE_NOT_READY', 'this node has not copied the store yet');
    if (hasFailedDisk)
      return this.fail(
        id,
        'CLUSTER_DISK_FAILED',
        'the disk of this node has failed, and nothing was written; write on another node',
      );
    const { changed } = state.entries.table;
    if (changed !== undefined && (changed.size >= options.writesMax || changed.bytes >= UNSYNCED_BYTES_MAX))
      return this.fail(
        id,
        'CLUSTER_STORE_BUSY',
        'too many writes wait for the disk of this node; write again later',
      );
    if (this.mode === 'refusing')
      return this.fail(
        id,
        'CLUSTER_STORE_NOT_READY',
        'this node is copying the kept side of the partition, and accepts writes when the copy is complete',
      );
    if (acks.size + this.clearing.length + this.held.length >= options.writesMax)
      return this.fail(
        id,
        'CLUSTER_STORE_BUSY',
        `${options.writesMax} writes wait for acknowledgements already`,
      );
    if (this.isReadOnly)
      return this.fail(id, 'CLUSTER_MINORITY', 'this node sees no quorum, and the minority may only read');
    return false;
  }

  private get isReadOnly(): boolean {
    const { acks, options } = this.core;
    return options.minority === 'read-only' && this.onThisSide() < acks.needed;
  }

  /** Voters that are up and on this node's side. */
  private onThisSide(): number {
    const isElsewhere = this.core.voters(({ presence, state }) => presence === 'up' && state === 'apart');
    return this.up - isElsewhere.length;
  }

  private fail(id: number, code: ClusterErrorCode, reason: string): true {
    this.core.effects.push({ type: 'failed', id, code, reason });
    return true;
  }
}
