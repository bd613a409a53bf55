/**
 * Incoming messages for the handlers (B1, B7). They are handled in order per sender and topic, with limited
 * concurrency. Messages for a handler that is too slow are dropped above a limit, and it receives their
 * number.
 */
import { ClusterError, Fifo, TransientMap, type Incarnation, type NodeInfo } from '@nest-cluster/protocol';
import { asError, codeOf, isPromiseLike, describeError } from '../../support/unknown-value.js';
import type { Failure } from '../../codecs/bus-format.js';
import type { Received } from './received.js';
import { RequestRefusal, type TopicHandler } from './topic-handlers.js';

/** Maximum number of pending messages per sender and handler. */
export const WAITING_MAX = 10_000;
/**
 * Maximum size of all pending messages on this node, in bytes. Beyond it, each sender and handler may still
 * use `QUEUE_BYTES`, so one slow handler does not stop the others.
 */
export const WAITING_BYTES_MAX = 64 * 1024 * 1024;
const QUEUE_BYTES = 1024 * 1024;

export interface InboxOwner {
  answer(to: Incarnation, id: number, result: unknown): void;
  fail(to: Incarnation, id: number, failure: Failure): void;
  dropped(topic: string): void;
  missed(topic: string, from: NodeInfo, count: number): void;
  /** A message or request did not fit. */
  busy?(): void;
}

/** Messages from one sender to one handler. */
interface SenderQueue {
  readonly waiting: Fifo<Received>;
  waitingBytes: number;
  running: number;
  missed: number;
}

export class Inbox {
  private readonly queues = new Map<Incarnation, Map<TopicHandler, SenderQueue>>();
  /** Requests that are pending or wait for the promise of a handler, by sender and the sender's id. */
  private readonly serving = new Map<Incarnation, TransientMap<number, Received>>();
  /** Messages and requests whose handler has returned a promise that is pending. */
  private readonly running = new TransientMap<Received, Received>();
  private waitingBytes = 0;

  constructor(private readonly owner: InboxOwner) {}

  take(handler: TopicHandler, message: Received): void {
    const queue = this.queueOf(message.from.incarnation, handler);
    if (queue.running < handler.concurrency && queue.waiting.size === 0)
      return this.run(handler, queue, message);
    if (this.hasRoom(queue, message)) {
      this.serve(message);
      this.waitingBytes += message.bytes;
      queue.waitingBytes += message.bytes;
      queue.waiting.push(message);
      return;
    }
    this.owner.busy?.();
    if (message.request === undefined) {
      if (queue.missed++ === 0) handler.overflowed(message.from, queue.waiting.size);
      this.owner.dropped(message.topic);
    } else
      this.refuse(
        message,
        new RequestRefusal(
          'CLUSTER_BUSY',
          `${queue.waiting.size} messages are pending already; it did not run`,
        ),
      );
  }

  /** What runs or waits for its handler. */
  unfinished(): Received[] {
    const queues = [...this.queues.values()].flatMap((ofSender) => [...ofSender.values()]);
    return [
      ...Array.from(this.running, ([message]) => message),
      ...queues.flatMap(({ waiting }) => [...waiting]),
    ].filter(({ isAborted }) => !isAborted);
  }

  /** The sender no longer waits for the answer. */
  abort(from: Incarnation, id: number): void {
    const requests = this.serving.get(from);
    requests?.get(id)?.abort(new ClusterError('CLUSTER_CALL_TIMEOUT', 'no caller waits for the answer'));
    requests?.delete(id);
  }

  /** Answers can no longer reach this sender. Its earlier messages are still handled. */
  lost(from: Incarnation, why: string): void {
    for (const [, message] of this.serving.get(from) ?? [])
      message.abort(new ClusterError('CLUSTER_NODE_DOWN', why));
    this.serving.delete(from);
  }

  /** This sender never returns. Its busy queues remain until they are idle, so `removed` and `end` reach them. */
  gone(from: Incarnation): void {
    for (const [handler, queue] of this.queues.get(from) ?? []) this.removeIdle(from, handler, queue);
  }

  /** This handler was removed. Its pending messages do not run. */
  removed(handler: TopicHandler): void {
    for (const queues of this.queues.values()) {
      const queue = queues.get(handler);
      queues.delete(handler);
      if (queue === undefined) continue;
      for (let next = this.next(queue); next !== undefined; next = this.next(queue))
        this.refuse(
          next,
          new RequestRefusal('CLUSTER_NO_HANDLER', 'its handler was removed; it did not run'),
        );
    }
  }

  /** Starts no more handlers, and aborts the running ones. */
  end(error: Error): void {
    for (const [message] of this.running) message.abort(error);
    for (const messages of this.serving.values()) for (const [, message] of messages) message.abort(error);
    for (const queues of this.queues.values()) for (const { waiting } of queues.values()) waiting.clear();
    this.queues.clear();
    this.serving.clear();
  }

  private run(handler: TopicHandler, queue: SenderQueue, message: Received): void {
    queue.running++;
    let result: unknown;
    let isPending: boolean;
    try {
      result = handler.handle(message);
      isPending = isPromiseLike(result);
    } catch (error) {
      this.threw(handler, message, error);
      queue.running--;
      return;
    }
    if (!isPending) {
      this.returned(message, result);
      queue.running--;
      return;
    }
    this.serve(message);
    this.running.set(message, message);
    message.release = () => {
      message.release = undefined;
      queue.running--;
      this.runNext(handler, queue, message.from);
    };
    void this.finish(handler, message, result);
  }

  /** One `await` costs less than the promises of `then` and `finally`. */
  private async finish(handler: TopicHandler, message: Received, result: unknown): Promise<void> {
    try {
      this.returned(message, await result);
    } catch (error) {
      this.threw(handler, message, error);
    } finally {
      this.running.delete(message);
      message.release?.();
    }
  }

  private runNext(handler: TopicHandler, queue: SenderQueue, from: NodeInfo): void {
    while (queue.running < handler.concurrency) {
      const next = this.next(queue);
      if (next === undefined) break;
      if (!next.isAborted) this.run(handler, queue, next);
    }
    if (queue.waiting.size > 0) return;
    const { missed } = queue;
    queue.missed = 0;
    this.removeIdle(from.incarnation, handler, queue);
    if (missed > 0) this.owner.missed(handler.topic, from, missed);
  }

  private removeIdle(from: Incarnation, handler: TopicHandler, queue: SenderQueue): void {
    if (queue.running > 0 || queue.waiting.size > 0) return;
    const queues = this.queues.get(from);
    queues?.delete(handler);
    if (queues?.size === 0) this.queues.delete(from);
  }

  private next(queue: SenderQueue): Received | undefined {
    const message = queue.waiting.shift();
    const bytes = message?.bytes ?? 0;
    this.waitingBytes -= bytes;
    queue.waitingBytes -= bytes;
    return message;
  }

  private hasRoom({ waiting, waitingBytes }: SenderQueue, { bytes }: Received): boolean {
    if (waiting.size >= WAITING_MAX) return false;
    return waitingBytes < QUEUE_BYTES || this.waitingBytes + bytes <= WAITING_BYTES_MAX;
  }

  private returned(message: Received, result: unknown): void {
    if (this.isOver(message) || message.request === undefined) return;
    this.owner.answer(message.from.incarnation, message.request.id, result);
  }

  private threw(handler: TopicHandler, message: Received, error: unknown): void {
    if (message.request === undefined) return handler.failed(message, error);
    handler.failedRequest?.(message, error);
    if (this.isOver(message)) return;
    this.refuse(message, error);
  }

  private refuse(message: Received, error: unknown): void {
    const { from, request } = message;
    if (request === undefined) return;
    this.serving.get(from.incarnation)?.delete(request.id);
    this.owner.fail(from.incarnation, request.id, failureOf(error));
  }

  /** Removes the request. Returns true if its sender no longer waits for an answer. */
  private isOver({ from, request, isAborted }: Received): boolean {
    if (request !== undefined) this.serving.get(from.incarnation)?.delete(request.id);
    return isAborted;
  }

  private queueOf(from: Incarnation, handler: TopicHandler): SenderQueue {
    let queues = this.queues.get(from);
    if (queues === undefined) this.queues.set(from, (queues = new Map<TopicHandler, SenderQueue>()));
    let queue = queues.get(handler);
    if (queue === undefined)
      queues.set(handler, (queue = { waiting: new Fifo(), waitingBytes: 0, running: 0, missed: 0 }));
    return queue;
  }

  /** From now on, a request can be aborted. */
  private serve(message: Received): void {
    const { from, request } = message;
    if (request === undefined) return;
    let messages = this.serving.get(from.incarnation);
    if (messages === undefined) this.serving.set(from.incarnation, (messages = new TransientMap()));
    messages.set(request.id, message);
  }
}

export function failureOf(thrown: unknown): Failure {
  const error = asError(thrown);
  if (error instanceof RequestRefusal)
    return { code: error.code, reason: error.message, detail: error.detail };
  return { code: 'CLUSTER_HANDLER_FAILED', reason: describeError(thrown), detail: codeOf(thrown) ?? '' };
}
