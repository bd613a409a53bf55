/**
 * A connection to Redis that is opened when it is needed, and replaced after a failure. The server may be gone
 * without closing it, and a fail-over may have made the server a replica.
 */
import {
  afterWaiting,
  answerWithin,
  BACKGROUND_RUNTIME,
  monotonicMs,
  outsideTrace,
  pause,
  untilAborted,
  withoutNewTrace,
  type Cancel,
} from '@nest-cluster/core/engine';
import type { OpenClient, OwnClient } from './host/clients.js';
import { errorOf, explained, explainedAtFirst, isLost } from './errors.js';
import { ScriptCalls } from './script-calls.js';

/** Maximum time for connecting, in milliseconds. The clients only limit the time until the socket is open. */
const CONNECT_MS = 5_000;
/** Minimum time between two connections for requests, in milliseconds. */
const RECONNECT_MS = 100;

/** What one part of a node needs. It has no `close` if other parts use the same connection. */
export type RedisAccess = Pick<RedisConnection, 'run' | 'runLast' | 'listen'> & { close?(): void };

export class RedisConnection {
  private requests: Session | undefined;
  private subscriptions: Session | undefined;
  private openedAt = -Infinity;
  /** Grows when connecting fails, so that another sentinel is asked first. */
  private attempt = 0;
  private isClosed = false;
  private hadConnected = false;

  constructor(
    private readonly open: OpenClient,
    /** Time for which the server may stay silent after a request was aborted, in milliseconds. */
    private readonly graceMs = 0,
  ) {}

  /** Runs a Lua script. Rejects if the connection is lost, or if the signal aborts. */
  async run(
    script: string,
    keys: readonly string[],
    args: readonly (string | Uint8Array)[],
    signal: AbortSignal,
  ): Promise<unknown> {
    // An attempt from before this request may hang although the server is back. The request then gets one of its own.
    if (this.requests?.isUsable && !this.requests.isConnected)
      await this.requests.use(async () => undefined, signal).catch(() => undefined);
    const waitMs = this.requests?.isUsable ? 0 : this.openedAt + RECONNECT_MS - monotonicMs();
    if (waitMs > 0) await pause(waitMs, signal, BACKGROUND_RUNTIME);
    signal.throwIfAborted();
    if (!this.requests?.isUsable) {
      this.requests = this.replace(this.requests);
      this.openedAt = monotonicMs();
    }
    const session = this.requests;
    try {
      return await session.scripts.run(script, (command, sent) =>
        session.use((client) => client[command](sent, keys, args), signal),
      );
    } catch (cause) {
      const error = this.hasConnected ? explained(cause) : explainedAtFirst(cause);
      const end = (): void => {
        session.end(error);
        if (this.requests === session) this.subscriptions?.end(error);
      };
      if (signal.aborted && session.isConnected) session.unlessAnswered(this.graceMs, end);
      else if (!signal.aborted && isLost(error)) end();
      throw error;
    }
  }

  /** Like `run`, for a release or a departure. It overtakes no earlier call, even if Redis has forgotten the script of that. */
  async runLast(...[script, keys, args, signal]: Parameters<RedisConnection['run']>): Promise<unknown> {
    if (this.requests?.isUsable) await untilAborted(this.requests.scripts.allSent, signal);
    return this.run(script, keys, args, signal);
  }

  /**
   * Calls `heard` for each message in the channel, until the signal aborts or the connection is lost. Calls `began`
   * when the server has confirmed the subscription. Rejects if the server refuses.
   */
  async listen(
    channel: string,
    heard: (message: string) => void,
    signal: AbortSignal,
    began?: () => void,
  ): Promise<void> {
    if (this.isClosed) return;
    if (!this.subscriptions?.isUsable) this.subscriptions = this.replace(this.subscriptions);
    const session = this.subscriptions;
    const pass = (message: string): void => void (signal.aborted || outsideTrace(() => heard(message)));
    const subscribe = async (): Promise<void> => {
      const stop = await session.useInTime((client) => client.subscribe(channel, pass));
      if (!signal.aborted) began?.();
      await session.lasts(signal);
      await session.useInTime(stop);
    };
    try {
      await untilAborted(subscribe(), signal);
    } catch (error) {
      // Requests report that the server cannot be reached.
      if (session.isUsable && !signal.aborted) throw explained(error);
    }
  }

  /** For the `exit` event. Only `ioredis` writes a command before it returns. */
  sendNow(script: string, keys: readonly string[], args: readonly string[]): void {
    if (this.requests?.isUsable) this.requests.client.eval(script, keys, args).catch(() => undefined);
  }

  close(): void {
    this.isClosed = true;
    const closed = new Error('the connection was closed');
    this.requests?.end(closed);
    this.subscriptions?.end(closed);
  }

  private get hasConnected(): boolean {
    return this.hadConnected || this.requests?.isConnected === true;
  }

  private replace(former: Session | undefined): Session {
    if (this.isClosed) throw new Error('the connection was closed');
    this.hadConnected = this.hasConnected;
    if (former?.isConnected === false) this.attempt = Math.max(this.attempt, former.attempt + 1);
    return new Session(this.open, this.attempt);
  }
}

/** One client, until its first failure. */
class Session {
  readonly scripts = new ScriptCalls();
  /** Connecting may take longer than a request. */
  isConnected = false;
  /** Reason why the session has ended. */
  private failure: { readonly reason: unknown } | undefined;
  /** Reject the calls that wait for a response. */
  private readonly waiting = new Set<(reason: unknown) => void>();
  private answers = 0;
  readonly client: OwnClient;
  private readonly cancelDeadline: Cancel;

  constructor(
    open: OpenClient,
    readonly attempt: number,
  ) {
    this.client = withoutNewTrace(() => open((error) => this.end(error), attempt));
    this.cancelDeadline = BACKGROUND_RUNTIME.after(CONNECT_MS, () =>
      this.end(new Error(`Redis did not accept a connection within ${CONNECT_MS} ms`)),
    );
    this.client.connected.then(this.cancelDeadline, () => undefined);
  }

  get isUsable(): boolean {
    return this.failure === undefined;
  }

  /**
   * Waits until the client is connected. Rejects when the session ends or the signal aborts, although the client may
   * still wait. After that, it does not begin to act.
   */
  async use<Answer>(act: (client: OwnClient) => Promise<Answer>, signal: AbortSignal): Promise<Answer> {
    if (this.failure !== undefined) throw this.failure.reason;
    signal.throwIfAborted();
    const { promise: answer, resolve, reject } = Promise.withResolvers<Answer>();
    const abort = (): void => reject(signal.reason);
    this.waiting.add(reject);
    signal.addEventListener('abort', abort, { once: true });
    try {
      if (!this.isConnected) await Promise.race([answer, this.client.connected]);
      this.isConnected = true;
      const response = withoutNewTrace(() => act(this.client));
      response.then(this.countAnswer, this.countAnswer);
      response.then(resolve, (error: unknown) => reject(errorOf(error)));
      return await answer;
    } finally {
      this.waiting.delete(reject);
      signal.removeEventListener('abort', abort);
    }
  }

  /** Like `use`. Ends the session if the server does not answer in time. */
  useInTime<Answer>(act: (client: OwnClient) => Promise<Answer>): Promise<Answer> {
    return answerWithin(CONNECT_MS, 'Redis', (signal) => {
      signal.addEventListener('abort', () => this.end(signal.reason), { once: true });
      return this.use(act, signal);
    });
  }

  /** Calls `act` if the server sends no answer within this time. */
  unlessAnswered(ms: number, act: () => void): void {
    const { answers } = this;
    if (ms === 0) act();
    else afterWaiting(ms, () => void (this.answers === answers && act()), BACKGROUND_RUNTIME);
  }

  private readonly countAnswer = (): void => void this.answers++;

  /** Resolves when the session ends or the signal aborts. */
  async lasts(signal: AbortSignal): Promise<void> {
    await this.use(() => new Promise<never>(() => undefined), signal).catch(() => undefined);
  }

  end(reason: unknown): void {
    if (!this.isUsable) return;
    this.failure = { reason };
    this.cancelDeadline();
    for (const reject of this.waiting) reject(reason);
    this.client.close();
  }
}
