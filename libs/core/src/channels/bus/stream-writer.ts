/**
 * Sends a streamed answer (B8). The request stays open, and each value travels as a request in the other direction. The caller
 * answers that when it has read the value. So streams have no messages of their own, and end whenever a request would.
 */
import { ClusterError, Fifo } from '@nest-cluster/protocol';
import { asError, isObject } from '../../support/unknown-value.js';

/** The body is a list: the id of the open request, and one value, or none for an empty stream. */
export const STREAM_TOPIC = 'nest-cluster:stream';
/** No further value is sent while the caller has not read so many values, or bytes. */
export const UNREAD_MAX = 64;
const UNREAD_BYTES = 256 * 1024;
/** An Observable cannot be paused. Its stream fails when so many bytes wait. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** Memory of a waiting value besides its text. */
const VALUE_BYTES = 64;

interface Subscribable {
  subscribe(observer: { next(value: unknown): void; error(error: unknown): void; complete(): void }): {
    unsubscribe(): void;
  };
}

export type Stream = AsyncIterable<unknown> | Subscribable;

export function isStream(answer: unknown): answer is Stream {
  if (!isObject(answer)) return false;
  return Symbol.asyncIterator in answer || ('subscribe' in answer && typeof answer.subscribe === 'function');
}

/** The way back to the caller of a request. */
export interface StreamCaller {
  encode(values: readonly unknown[]): string;
  /** Resolves when the caller has read the part. Throws if it was not sent, so that no later part overtakes it. */
  send(part: string, signal: AbortSignal): Promise<unknown>;
  fail(error: Error): void;
}

export class StreamWriter {
  private readonly waiting = new Fifo<string>();
  private readonly broken = new AbortController();
  private waitingBytes = 0;
  private unread = 0;
  private unreadBytes = 0;
  isEmpty = true;
  private wake: () => void = () => undefined;

  constructor(private readonly caller: StreamCaller) {}

  /** Settles when the source has ended. An error of the source follows the values before it. */
  async write(source: Stream, signal: AbortSignal): Promise<void> {
    const abort = (): void => this.break(signal.reason);
    signal.addEventListener('abort', abort, { once: true });
    if (signal.aborted) abort();
    try {
      await (Symbol.asyncIterator in source ? this.pull(source) : this.observe(source));
      if (this.isEmpty) this.add([]);
    } finally {
      await this.until(() => this.unread === 0);
      signal.removeEventListener('abort', abort);
    }
    this.broken.signal.throwIfAborted();
  }

  private async pull(source: AsyncIterable<unknown>): Promise<void> {
    const { signal } = this.broken;
    const iterator = source[Symbol.asyncIterator]();
    let closed: Promise<unknown> | undefined;
    // At once, because that ends a pending `next()` of an iterator over events.
    const close = (): void => void (closed = Promise.allSettled([(async () => iterator.return?.())()]));
    signal.addEventListener('abort', close, { once: true });
    if (signal.aborted) close();
    while (!signal.aborted) {
      const next = await iterator.next();
      if (next.done === true) break;
      this.add([next.value]);
      await this.until(() => this.hasRoom());
    }
    await closed;
  }

  private async observe(source: Subscribable): Promise<void> {
    let end: { readonly error?: unknown } | undefined;
    const ended = (how: typeof end): void => {
      end = how;
      this.wake();
    };
    const subscription = source.subscribe({
      next: (value) => this.add([value]),
      error: (error) => ended({ error }),
      complete: () => ended({}),
    });
    await this.until(() => end !== undefined);
    subscription.unsubscribe();
    if (end !== undefined && 'error' in end) throw end.error;
  }

  private add(values: readonly unknown[]): void {
    if (this.broken.signal.aborted) return;
    this.isEmpty = false;
    try {
      if (this.waitingBytes > WAITING_BYTES_MAX)
        throw new ClusterError(
          'CLUSTER_BUSY',
          'the Observable is 16 MiB ahead of the caller; emit more slowly, or read faster',
        );
      const part = this.caller.encode(values);
      this.waiting.push(part);
      this.waitingBytes += part.length + VALUE_BYTES;
      this.flush();
    } catch (error) {
      this.break(error);
    }
  }

  private flush(): void {
    while (this.hasRoom()) {
      const part = this.waiting.shift();
      if (part === undefined) return;
      const { length } = part;
      this.waitingBytes -= length + VALUE_BYTES;
      this.unread++;
      this.unreadBytes += length;
      this.caller.send(part, this.broken.signal).then(
        () => this.wasRead(length),
        (error: unknown) => this.break(error),
      );
    }
  }

  private wasRead(bytes: number): void {
    this.unread--;
    this.unreadBytes -= bytes;
    try {
      this.flush();
    } catch (error) {
      this.break(error);
    }
    this.wake();
  }

  private hasRoom(): boolean {
    return this.unread < UNREAD_MAX && this.unreadBytes < UNREAD_BYTES;
  }

  private async until(holds: () => boolean): Promise<void> {
    while (!holds() && !this.broken.signal.aborted) await new Promise<void>((wake) => (this.wake = wake));
  }

  /** The caller hears of it now: a generator only ends at its next `yield`. */
  private break(reason: unknown): void {
    if (this.broken.signal.aborted) return;
    this.waiting.clear();
    this.caller.fail(asError(reason));
    this.broken.abort(asError(reason));
    this.wake();
  }
}
