/**
 * A connection to Redis that is opened when it is needed, and replaced after a failure. The server may be gone
 * without closing it, and a fail-over may have made the server a replica.
 */
import { messageOf } from '@nest-cluster/core/engine';
import type { OpenClient, OwnClient } from './clients.js';

export class RedisConnection {
  private requests: Session | undefined;
  private subscriptions: Session | undefined;

  constructor(private readonly open: OpenClient) {}

  /** Runs a Lua script. Rejects if the connection is lost, or if the signal aborts. */
  async run(
    script: string,
    keys: readonly string[],
    args: readonly (string | Uint8Array)[],
    signal: AbortSignal,
  ): Promise<unknown> {
    // An aborted call must not open the connection again after `close`.
    signal.throwIfAborted();
    if (!this.requests?.isUsable) this.requests = new Session(this.open);
    const session = this.requests;
    try {
      return await session.use((client) => client.eval(script, keys, args), signal);
    } catch (error) {
      if (signal.aborted ? session.isConnected : isLost(error)) {
        session.end(error);
        this.subscriptions?.end(error);
      }
      throw error;
    }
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
    if (!this.subscriptions?.isUsable) this.subscriptions = new Session(this.open);
    const session = this.subscriptions;
    try {
      const stop = await session.use((client) => client.subscribe(channel, heard), signal);
      began?.();
      await session.lasts(signal);
      if (session.isUsable) await session.use(stop, AbortSignal.timeout(STOP_TIMEOUT_MS));
    } catch (error) {
      // Requests report that the server cannot be reached.
      if (session.isUsable && !signal.aborted) throw error;
    }
  }

  close(): void {
    const closed = new Error('the connection was closed');
    this.requests?.end(closed);
    this.subscriptions?.end(closed);
  }
}

/** Time for the response to an `UNSUBSCRIBE`, in milliseconds. */
const STOP_TIMEOUT_MS = 1_000;

/** One client, until its first failure. */
class Session {
  /** Connecting may take longer than a request. */
  isConnected = false;
  /** Reason why the session has ended. */
  private failure: { readonly reason: unknown } | undefined;
  /** Reject the calls that wait for a response. */
  private readonly waiting = new Set<(reason: unknown) => void>();
  private readonly client: OwnClient;

  constructor(open: OpenClient) {
    this.client = open((error) => this.end(error));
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
    let reject = (_reason: unknown): void => undefined;
    const ended = new Promise<never>((_, rejectEnded) => void (reject = rejectEnded));
    const abort = (): void => reject(signal.reason);
    this.waiting.add(reject);
    signal.addEventListener('abort', abort, { once: true });
    try {
      if (!this.isConnected) await Promise.race([ended, this.client.connected]);
      this.isConnected = true;
      return await Promise.race([ended, act(this.client)]);
    } finally {
      this.waiting.delete(reject);
      signal.removeEventListener('abort', abort);
    }
  }

  /** Resolves when the session ends or the signal aborts. */
  async lasts(signal: AbortSignal): Promise<void> {
    await this.use(() => new Promise<never>(() => undefined), signal).catch(() => undefined);
  }

  end(reason: unknown): void {
    if (!this.isUsable) return;
    this.failure = { reason };
    for (const reject of this.waiting) reject(reason);
    this.client.close();
  }
}

/**
 * Errors that the server returns begin with a code, such as `NOPERM`. The connection stays usable, unless it leads
 * to a replica: the next one may lead to the primary.
 */
function isLost(error: unknown): boolean {
  const text = messageOf(error);
  return !/^[A-Z]+ /.test(text) || /^(?:READONLY|MASTERDOWN) /.test(text);
}
