/**
 * Pending requests of this node (B2). Each is settled once: by the answer, by an error of the other node,
 * when that node goes down, by the timeout, when the caller aborts, or when the bus closes.
 */
import { setMaxListeners } from 'node:events';
import { ClusterError, TransientMap, type Incarnation, type NodeInfo } from '@nest-cluster/protocol';
import type { Durations } from '../../support/durations.js';
import type { Runtime } from '../../support/runtime.js';
import { asError } from '../../support/unknown-value.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { Failure } from '../../codecs/bus-format.js';
import { DeadlineTimer } from '../../support/deadline-timer.js';
import { Samples } from '../../support/samples.js';
import type { TakePart } from './stream-reader.js';

/** Maximum number of pending requests. */
export const REQUESTS_MAX = 65_536;

export interface Ask {
  readonly to: NodeInfo;
  readonly topic: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Set if the caller reads a stream. */
  readonly take?: TakePart | undefined;
  /** Set if the request is for the leader of this election. */
  readonly election?: { readonly leader: { readonly incarnation: string } | null };
}

interface Waiting {
  readonly ask: Ask;
  readonly since: number;
  /** `Infinity` within a stream, which lasts as long as both ends want. */
  deadline: number;
  readonly resolve: (answer: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** Defined while there is a listener on the caller's signal. */
  aborted: (() => void) | undefined;
}

export class PendingRequests {
  private readonly waiting = new TransientMap<number, Waiting>();
  private readonly timer: DeadlineTimer;
  private lastId = 0;
  private readonly samples = new Samples();

  constructor(
    private readonly runtime: Runtime,
    /** Called when the caller no longer waits for an answer. */
    private readonly abandon: (to: Incarnation, id: number) => void,
  ) {
    this.timer = new DeadlineTimer(() => this.expire(), runtime);
  }

  get isFull(): boolean {
    return this.waiting.size >= REQUESTS_MAX;
  }

  /** `send` receives the id for the answer. It may throw. */
  add(ask: Ask, send: (id: number) => void): Promise<unknown> {
    if (this.isFull)
      return Promise.reject(
        new ClusterError('CLUSTER_BUSY', `${REQUESTS_MAX} requests are pending already; it was not sent`),
      );
    const { signal, timeoutMs } = ask;
    if (signal?.aborted) return Promise.reject(asError(signal.reason));
    const id = ++this.lastId;
    return new Promise((resolve, reject) => {
      const since = this.runtime.mono();
      const request: Waiting = {
        ask,
        since,
        deadline: since + timeoutMs,
        resolve,
        reject,
        aborted: undefined,
      };
      if (signal !== undefined) {
        request.aborted = () => this.giveUp(id, asError(signal.reason));
        // Node warns of a leak at the eleventh listener, but many requests may share a signal.
        setMaxListeners(Infinity, signal);
        signal.addEventListener('abort', request.aborted, { once: true });
      }
      if (timeoutMs < Infinity) this.timer.set(request.deadline);
      this.waiting.set(id, request);
      try {
        send(id);
      } catch (error) {
        this.take(id);
        reject(asError(error));
      }
    });
  }

  /**
   * Only accepts an answer from the node that received the request. `arrivedAt` is a time of the monotonic clock.
   */
  answered(from: Incarnation, id: number, body: string, arrivedAt: number): void {
    const request = this.waiting.get(id);
    if (request?.ask.to.incarnation !== from) return;
    this.remove(id, request);
    if (request.deadline < Infinity) this.samples.add(arrivedAt - request.since);
    request.resolve(new StoreValue(body).copy());
  }

  /** Undefined if the request is not pending. */
  topicOf(id: number): string | undefined {
    return this.waiting.get(id)?.ask.topic;
  }

  /** A part of a stream has arrived for this request. Returns its reader, if it has one. */
  streamed(from: Incarnation, id: number): TakePart | undefined {
    const request = this.waiting.get(id);
    if (request?.ask.to.incarnation !== from || request.ask.take === undefined) return undefined;
    request.deadline = Infinity;
    return request.ask.take;
  }

  failed(from: Incarnation, id: number, { code, reason, detail }: Failure): void {
    const ask = this.waiting.get(id)?.ask;
    if (ask?.to.incarnation !== from) return;
    const where = `${ask.topic} on ${ask.to.name}`;
    const cause =
      code === 'CLUSTER_HANDLER_FAILED'
        ? Object.assign(new Error(reason), detail === '' ? {} : { code: detail })
        : { leader: detail };
    this.take(id)?.reject(new ClusterError(code, `${where}: ${reason}`, { cause }));
  }

  /** This node can no longer answer. */
  lost(
    { incarnation }: Pick<NodeInfo, 'incarnation'>,
    why: string,
    isAffected?: (ask: Ask) => boolean,
  ): void {
    for (const [id, { ask, reject }] of this.waiting) {
      const { to, topic } = ask;
      if (to.incarnation !== incarnation || isAffected?.(ask) === false) continue;
      this.take(id);
      reject(
        new ClusterError(
          'CLUSTER_NODE_DOWN',
          `${topic} on ${to.name} has no answer: ${why}; it may have run`,
        ),
      );
    }
  }

  end(error: Error): void {
    this.timer.clear();
    for (const [id] of this.waiting) this.take(id)?.reject(error);
  }

  /** Without the streams that have begun, which end when their reader wants. */
  unanswered(): Ask[] {
    return [...this.waiting].flatMap(([, { ask, deadline }]) => (deadline < Infinity ? [ask] : []));
  }

  /** Response times. */
  durations(): Durations {
    return this.samples.read();
  }

  private expire(): void {
    const now = this.runtime.mono();
    let next = Infinity;
    for (const [id, { ask, deadline }] of this.waiting) {
      const { topic, to, timeoutMs } = ask;
      if (deadline > now) next = Math.min(next, deadline);
      else
        this.giveUp(
          id,
          new ClusterError(
            'CLUSTER_CALL_TIMEOUT',
            `${topic} on ${to.name} has not answered within ${Math.round(timeoutMs)} ms; it may have run. Raise timeoutMs if it needs longer`,
          ),
        );
    }
    if (next < Infinity) this.timer.set(next);
  }

  private giveUp(id: number, error: Error): void {
    const request = this.take(id);
    if (request === undefined) return;
    this.abandon(request.ask.to.incarnation, id);
    request.reject(error);
  }

  private take(id: number): Waiting | undefined {
    const request = this.waiting.get(id);
    if (request !== undefined) this.remove(id, request);
    return request;
  }

  private remove(id: number, { ask, aborted }: Waiting): void {
    this.waiting.delete(id);
    if (aborted !== undefined) ask.signal?.removeEventListener('abort', aborted);
  }
}
