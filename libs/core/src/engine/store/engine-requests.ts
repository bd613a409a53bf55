/** Requests of this node to the system that keeps the entries: limits, timeouts, errors, and counters. */
import { ClusterError, TransientMap } from '@nest-cluster/protocol';
import { Samples } from '../../support/samples.js';
import type { StoreEngine, StoreEngineResult } from '../../backend/store-engine.js';
import type { DataKind, StoreCounters, StoreProviderListener } from '../../backend/store-provider.js';
import { codeOf, messageOf } from '../../support/unknown-value.js';
import type { StoreLimits } from '../../options/cluster-options.js';
import { conditionFailed } from '../../store/conditional-store.js';
import { inBackground, type Runtime } from '../../support/runtime.js';
import { RequestTimeouts } from '../../support/request-timeouts.js';
import { EngineWrite, type RequestedWrite, type WriteContext } from './engine-write.js';
import { isReserved } from './reserved-entries.js';
import { WriteWindow, type Place } from '../../store/write-window.js';
import { maskKey } from '../../support/secret-keys.js';

/** Deletes free room, so they do not wait behind the writes that take it. Nor does a write in a turn, for which other nodes wait. */
type LaneName = DataKind | 'delete' | 'turn' | 'reserved' | 'essential';

/** The pending values of one lane may take this many bytes. Those of the application's entries may take the budget of the store. */
const PENDING_BYTES_MAX = 16 * 1_024 * 1_024;

/** Size of the window, in bytes. */
const WINDOW_BYTES = 1_024 * 1_024;
/**
 * The same while the copy of this node is behind. Locks and jobs wait until it has the very latest change, and it would never get there
 * while all nodes write at full speed.
 */
const BEHIND_BYTES = WINDOW_BYTES / 16;
/** A smaller write counts with this number of bytes. */
const WRITE_BYTES_MIN = 2_048;

/** A write that had to wait is only sent if it has this many times the duration of the last one left. */
const ROUNDS_LEFT = 2;

interface Copy extends WriteContext {
  readonly engine: StoreEngine;
  readonly listener: StoreProviderListener;
}

/** What waits in one lane. */
interface Load {
  calls: number;
  bytes: number;
}

interface Pending {
  readonly write: EngineWrite;
  readonly load: Load;
  readonly answer: Promise<StoreEngineResult>;
}

export class StoreEngineRequests {
  /** Number of writes without a result. */
  pending = 0;
  /** Of the writes of the application. */
  lastRevision = 0;
  private writes = 0;
  private readonly loads = new Map<LaneName, Load>();
  /** The last write without a condition of each key. */
  private readonly replacing = new TransientMap<string, Pending>();
  private readonly samples = new Samples();
  private readonly stopped = new ClusterError(
    'CLUSTER_STOPPED',
    'the application has stopped; a write may have been executed',
  );
  private readonly timeouts: RequestTimeouts;
  private readonly window: WriteWindow<LaneName>;
  /** By the clock of the timeouts: the last answer to a write, and the milliseconds for which the last one without a conflict was on its way. */
  private answeredAt = -Infinity;
  private roundMs = 0;

  constructor(
    private readonly system: string,
    private readonly settings: StoreLimits,
    private readonly runtime: Runtime,
    isBehind = (): boolean => false,
  ) {
    this.timeouts = new RequestTimeouts(settings.writeTimeoutMs, system, inBackground(runtime));
    this.window = new WriteWindow(
      settings.writeTimeoutMs,
      () => (isBehind() ? BEHIND_BYTES : WINDOW_BYTES),
      this.timeouts.clock,
    );
  }

  /**
   * Resolves with the revision of the change, when the copy of this node has it (S1). Writes without a condition keep their order, and
   * those that wait for the same key share one request.
   */
  async write(requested: RequestedWrite, copy: Copy): Promise<number> {
    const lane = laneOf(requested, copy);
    const load = this.loads.get(lane) ?? { calls: 0, bytes: 0 };
    this.loads.set(lane, load);
    const previous = requested.expected === undefined ? this.replacing.get(requested.key) : undefined;
    this.admit(lane, load, previous !== undefined, copy.listener);
    load.calls++;
    this.pending++;
    this.writes++;
    const since = this.runtime.mono();
    try {
      const result = await (previous?.write.isSent === false
        ? join(previous, requested)
        : this.start(new EngineWrite(requested), lane, load, previous?.answer, copy));
      if (result.type === 'conflict') throw conditionFailed(requested.key, result.revision);
      this.samples.add(this.runtime.mono() - since);
      if (!isReserved(requested.key)) this.lastRevision = Math.max(this.lastRevision, result.revision);
      return result.revision;
    } finally {
      load.calls--;
      this.pending--;
    }
  }

  /** Rejects with `CLUSTER_STORE_UNAVAILABLE` if the system fails, or does not respond in time. */
  async read<Answer>(
    request: (signal: AbortSignal) => Promise<Answer>,
    consequence = 'nothing was read',
  ): Promise<Answer> {
    try {
      return await this.timeouts.within(request);
    } catch (error) {
      throw this.unavailable(consequence, error);
    }
  }

  /** Counters for metrics. */
  counters(): Pick<StoreCounters, 'writes' | 'replicationSeconds'> {
    return { writes: this.writes, replicationSeconds: this.samples.read() };
  }

  close(): void {
    this.timeouts.close(this.stopped);
  }

  /** A write that follows another of its key is rarely refused, because the older value would stay. */
  private admit(lane: LaneName, load: Load, follows: boolean, listener: StoreProviderListener): void {
    const { writesMax, bytesMax } = this.settings;
    const isFull = load.calls >= writesMax || load.bytes >= (follows ? 2 : 1) * bytesMaxOf(lane, bytesMax);
    if (isFull || (!follows && this.window.isOverloaded(lane))) throw this.busy(lane, listener);
  }

  private start(
    write: EngineWrite,
    lane: LaneName,
    load: Load,
    previous: Promise<unknown> | undefined,
    copy: Copy,
  ): Promise<StoreEngineResult> {
    const answer = this.execute(write, lane, load, previous, copy);
    if (!write.hasCondition) this.replacing.set(write.key, { write, load, answer });
    return answer;
  }

  private async execute(
    write: EngineWrite,
    lane: LaneName,
    load: Load,
    previous: Promise<unknown> | undefined,
    copy: Copy,
  ): Promise<StoreEngineResult> {
    const { clock } = this.timeouts;
    const since = clock.mono();
    let place: Place | undefined;
    let sentAt = since;
    load.bytes += write.length;
    try {
      const result = await this.timeouts.within(async (signal) => {
        if (previous !== undefined) await previous.catch(() => undefined);
        signal.throwIfAborted();
        if (lane !== 'essential') place = this.window.enter(lane, Math.max(write.length, WRITE_BYTES_MIN));
        if (place?.granted) await place.granted;
        sentAt = clock.mono();
        // A write that times out on its way leaves its caller in doubt, and fails its whole batch.
        if (place?.granted && sentAt - since + ROUNDS_LEFT * this.roundMs > this.settings.writeTimeoutMs)
          throw new Error('too little time is left');
        return write.send(copy.engine, copy, signal);
      });
      this.answeredAt = clock.mono();
      if (!write.isRepeated) this.roundMs = this.answeredAt - sentAt;
      if (write.length > 0) copy.listener.unanswered?.(undefined, this.system);
      if (lane !== 'essential' && write.length > 0) copy.listener.refused?.(undefined, this.system);
      return result;
    } catch (error) {
      throw this.explain(error, write, this.answeredAt > since ? lane : undefined, copy);
    } finally {
      place?.leave();
      load.bytes -= write.length;
      if (this.replacing.get(write.key)?.write === write) this.replacing.delete(write.key);
    }
  }

  /** `movingLane`: that of the write, if the system has answered others meanwhile. */
  private explain(
    error: unknown,
    { key, isSent }: EngineWrite,
    movingLane: LaneName | undefined,
    { engine, listener }: Copy,
  ): unknown {
    if (error === this.stopped || codeOf(error) === 'CLUSTER_ENTRY_UNREADABLE') return error;
    if (!isSent && movingLane !== undefined) return this.busy(movingLane, listener);
    const isRefused = isSent && engine.isRefusal?.(error) === true;
    if (isRefused) listener.refused?.(messageOf(error), this.system);
    else listener.unanswered?.(messageOf(error), this.system);
    return this.unavailable(
      `${maskKey(key)} ${isRefused || !isSent ? 'was not written' : 'may have been written'}`,
      error,
    );
  }

  /** Caches and the throttler go on without the write, and report that themselves. */
  private busy(lane: LaneName, listener: StoreProviderListener): ClusterError {
    if (lane !== 'cache' && lane !== 'throttler') listener.busy?.();
    return new ClusterError(
      'CLUSTER_STORE_BUSY',
      `too many writes wait for the store, because this node starts them faster than ${this.system} takes them; nothing was written`,
    );
  }

  private unavailable(consequence: string, cause: unknown): ClusterError {
    if (cause === this.stopped) return this.stopped;
    return new ClusterError(
      'CLUSTER_STORE_UNAVAILABLE',
      `the store in ${this.system} failed, and ${consequence}: ${messageOf(cause)}`,
      { cause },
    );
  }
}

function join({ write, load, answer }: Pending, later: RequestedWrite): Promise<StoreEngineResult> {
  load.bytes -= write.length;
  write.supersede(later);
  load.bytes += write.length;
  return answer;
}

function laneOf({ key, bytes, expected, isEssential }: RequestedWrite, { listener, turns }: Copy): LaneName {
  if (isReserved(key)) return isEssential ? 'essential' : 'reserved';
  if (expected !== undefined && turns.hasTurn(key)) return 'turn';
  return bytes === null ? 'delete' : (listener.kindOf?.(key) ?? 'entry');
}

function bytesMaxOf(lane: LaneName, budget: number): number {
  return lane === 'cache' || lane === 'throttler' ? PENDING_BYTES_MAX : Math.max(PENDING_BYTES_MAX, budget);
}
