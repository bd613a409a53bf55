/** Reads a streamed answer (B8); see stream-writer.ts. */
import { setMaxListeners } from 'node:events';
import { ClusterError, Fifo } from '@nest-cluster/protocol';
import { withAnySignal } from '../../support/abort.js';
import { UNREAD_MAX } from './stream-writer.js';

export interface StreamPart {
  readonly values: readonly unknown[];
  /** Lets the handler send another part. */
  readonly read: () => void;
}

export type TakePart = (part: StreamPart) => void;
type Request = (take: TakePart, signal: AbortSignal) => Promise<unknown>;

/** Sends the request at the first `next()`. An answer that is no stream is the only value. */
export function readStream(
  request: Request,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<unknown> {
  const left = new AbortController();
  // Many streams may share a signal.
  if (signal !== undefined) setMaxListeners(Infinity, signal);
  const values = valuesOf(request, left, signal);
  const iterator: AsyncIterableIterator<unknown> = {
    [Symbol.asyncIterator]: () => iterator,
    next: () => values.next(),
    return: () => {
      // A generator would first wait for its next value.
      left.abort(LEFT);
      return values.return();
    },
  };
  return iterator;
}

const LEFT = new Error('the caller has left the stream');

async function* valuesOf(
  request: Request,
  left: AbortController,
  signal: AbortSignal | undefined,
): AsyncGenerator<unknown, void> {
  const parts = new Fifo<StreamPart>();
  let isStreamed = false;
  let isOver = false;
  let wake = (): void => undefined;
  const take: TakePart = (part) => {
    isStreamed = true;
    if (parts.size < UNREAD_MAX) parts.push(part);
    else left.abort(new ClusterError('CLUSTER_HANDLER_FAILED', 'the node sent more values than it may'));
    wake();
  };
  const end = (): void => {
    isOver = true;
    wake();
  };
  const signals = signal === undefined ? [left.signal] : [left.signal, signal];
  const answered = withAnySignal(signals, (either) => request(take, either));
  answered.then(end, end);
  while (!isOver || parts.size > 0) {
    signal?.throwIfAborted();
    const part = parts.shift();
    if (part === undefined) await new Promise<void>((resolve) => (wake = resolve));
    else {
      part.read();
      yield* part.values;
    }
  }
  if (left.signal.reason === LEFT) return;
  const answer = await answered;
  if (!isStreamed) yield answer;
}
