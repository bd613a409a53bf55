/**
 * Writes of this node to another system in batches, one at a time: a request costs both sides more than a write. For
 * systems that can execute several writes at once.
 */
import { BatchQueue } from '../../support/batch-queue.js';
import type { StoreEngineWrite } from '../../backend/store-engine.js';

/** Limits for one batch. A single value may be larger. */
const WRITES_MAX = 256;
const BYTES_MAX = 1_024 * 1_024;

type KeyWrite = Pick<StoreEngineWrite, 'key' | 'bytes' | 'isEssential'>;

/** Returns the result of each write, in the same order. No two writes have the same key. */
type Execute<Result, Write> = (writes: readonly Write[], signal: AbortSignal) => Promise<readonly Result[]>;

interface Waiting<Result, Write> {
  readonly write: Write;
  readonly signal: AbortSignal;
  readonly resolve: (result: Result) => void;
  readonly reject: (reason: unknown) => void;
}

/** Collects the writes that wait while a batch is under way. */
export class WriteBatches<Result, Write extends KeyWrite = StoreEngineWrite> {
  private readonly queue = new BatchQueue<Waiting<Result, Write>>(
    // Callers that got a result can take part in the next batch.
    () => new Promise((resolve) => setImmediate(resolve)),
    () => this.inTurn(() => this.send(this.takeBatch())),
  );

  constructor(
    private readonly execute: Execute<Result, Write>,
    /** Calls `send` when a connection is free. Writes can join the batch until then. */
    private readonly inTurn = (send: () => Promise<void>): Promise<void> => send(),
  ) {}

  /** Resolves with the result of this write. Rejects if its batch fails. */
  write(write: Write, signal: AbortSignal): Promise<Result> {
    return new Promise((resolve, reject) => this.queue.add({ write, signal, resolve, reject }));
  }

  private async send(batch: readonly Waiting<Result, Write>[]): Promise<void> {
    const [first] = batch;
    if (first === undefined) return;
    try {
      const writes = batch.map(({ write }) => write);
      // The first write has waited longest, so its signal aborts first.
      const results = await this.execute(writes, first.signal);
      for (const [index, { resolve, reject }] of batch.entries()) {
        const result = results[index];
        if (result === undefined) reject(new Error('the system sent no result'));
        else resolve(result);
      }
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
  }

  /** Takes the first write of each key, and essential ones before the others. Leaves out those that were aborted. */
  private takeBatch(): readonly Waiting<Result, Write>[] {
    let bytes = 0;
    this.queue.waiting.sort((one, other) => rankOf(one.write) - rankOf(other.write));
    return this.queue.takeBatch(
      ({ write }) => write.key,
      ({ write }, others) => {
        bytes += write.bytes?.length ?? 0;
        return others === 0 || (others < WRITES_MAX && bytes <= BYTES_MAX);
      },
    );
  }
}

function rankOf({ isEssential }: KeyWrite): number {
  return isEssential ? 0 : 1;
}
