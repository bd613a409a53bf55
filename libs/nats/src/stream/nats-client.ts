/**
 * The connection to NATS. Connects at the first request, so that a node can start before the servers. Reconnects by
 * itself.
 */
import { connect, headers, type Msg, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';
import {
  answerWithin,
  BACKGROUND_RUNTIME,
  bareError,
  isRecord,
  messageOf,
  monotonicMs,
  pause,
  withoutNewTrace,
} from '@nest-cluster/core/engine';
import type { NatsSettings } from '../settings.js';
import { FAILURES, NatsError, withRemedy } from './nats-error.js';
import { endAttempt, firstToGreet } from '../host/silent-servers.js';
import { withoutKeys } from './subjects.js';

/** Maximum time for connecting to one server, in milliseconds. */
const CONNECT_TIMEOUT_MS = 5_000;
const RECONNECT_MS = 250;
/** Two lost pings end a connection. With the client's default, that takes four minutes. */
const PING_MS = 2_000;
/** Length that is reserved for the headers of a message. */
const HEADER_BYTES_MAX = 256;
/** Status codes of the empty message after a list: its end, or no entries. */
const LIST_ENDS: readonly unknown[] = [204, 404];

export type Answer = Readonly<Record<string, unknown>>;

export class NatsClient {
  private opening: Promise<NatsConnection> | undefined;
  private opened: NatsConnection | undefined;
  private readonly closing = new AbortController();
  private retryAt = 0;

  constructor(
    private readonly settings: NatsSettings,
    /** Maximum time for an answer, in milliseconds. */
    private readonly timeoutMs: number,
  ) {}

  /** Rejects if no server accepts a connection. The next call tries again. */
  async connection(): Promise<NatsConnection> {
    const { settings, opened } = this;
    if (settings.connection?.isClosed()) {
      const reason = await settings.connection.closed();
      throw new NatsError(
        FAILURES.unconnected,
        `the connection of the application is closed${reason ? ` (${reason.message})` : ''}: create it with maxReconnectAttempts: -1 and ignoreAuthErrorAbort: true`,
      );
    }
    if (settings.connection !== undefined) return settings.connection;
    // The client gives up when the servers have rejected the credentials twice.
    if (opened?.isClosed() && !this.closing.signal.aborted) this.opening = this.opened = undefined;
    return await (this.opening ??= withoutNewTrace(() => this.open()));
  }

  /** Aborts at `close`, also if the connection belongs to the application. */
  get closed(): AbortSignal {
    return this.closing.signal;
  }

  /** First part of the subjects of JetStream's API. */
  get api(): string {
    const { domain } = this.settings;
    return domain === undefined ? '$JS.API' : `$JS.${domain}.API`;
  }

  /** Maximum length of a message without its headers. Undefined until the first connection. */
  get payloadBytesMax(): number | undefined {
    const { info } = this.settings.connection ?? this.opened ?? {};
    return info && info.max_payload - HEADER_BYTES_MAX;
  }

  /** Changes with each start of the connected server. Undefined in a cluster, where nodes talk to different servers. */
  get singleServerId(): string | undefined {
    const { info } = this.settings.connection ?? this.opened ?? {};
    return info?.cluster === undefined ? info?.server_id : undefined;
  }

  /** Sends a text or bytes, and returns the JSON that JetStream answers. Rejects with `NatsError` if that is an error. */
  async request(
    subject: string,
    data: string | Uint8Array,
    fields?: Readonly<Record<string, string>>,
  ): Promise<Answer> {
    const connection = await this.connection();
    const options = { timeout: this.timeoutMs, ...(fields && { headers: headersOf(fields) }) };
    let message: Msg;
    try {
      message = await connection.request(subject, data, options);
    } catch (error) {
      throw this.explained(error, subject);
    }
    return answerOf(message.string());
  }

  /** Sends a text, and returns all messages that are sent back before the status that ends a list. */
  async requestList(subject: string, text: string): Promise<readonly Msg[]> {
    const connection = await this.connection();
    const options = { strategy: 'sentinel', maxWait: this.timeoutMs } as const;
    const messages: Msg[] = [];
    try {
      for await (const message of await connection.requestMany(subject, text, options)) {
        if (message.data.length > 0) messages.push(message);
        else if (LIST_ENDS.includes(message.headers?.code)) return messages;
      }
    } catch (error) {
      throw this.explained(error, subject);
    }
    throw this.late();
  }

  /** Closes the connection, unless the application owns it. */
  async close(): Promise<void> {
    this.closing.abort();
    if (this.opened === undefined) return;
    await this.opened.close();
    endAttempt(this.opened);
  }

  private explained(error: unknown, subject: string): unknown {
    const problem = withoutKeys(messageOf(error));
    if (problem === 'timeout') return this.late();
    if (/permissions violation/i.test(problem))
      // Without the right to subscribe to the answer, the request is executed all the same.
      return /for publish/i.test(problem)
        ? new NatsError(FAILURES.denied, withRemedy(problem))
        : new Error(withRemedy(problem));
    if (!problem.startsWith('no responders')) return bareError(error, problem);
    return new NatsError(FAILURES.unanswered, `no stream responds to ${withoutKeys(subject)}`);
  }

  private late(): NatsError {
    return new NatsError(FAILURES.late, `no response within ${this.timeoutMs} ms`);
  }

  private async open(): Promise<NatsConnection> {
    const { servers, token, user, password } = this.settings;
    const { signal } = this.closing;
    try {
      await pause(this.retryAt - monotonicMs(), signal, BACKGROUND_RUNTIME);
      signal.throwIfAborted();
      const first = await answerWithin(CONNECT_TIMEOUT_MS, 'NATS', (each) => firstToGreet(servers, each), [
        signal,
      ]);
      const connection = await connect({
        servers: [...new Set([first, ...servers])],
        noRandomize: true,
        ...(token !== undefined && { token }),
        ...(user !== undefined && { user, pass: password ?? '' }),
        // The client ignores the scheme, and would send the password to a server without TLS.
        ...(this.settings.needsTls && { tls: {} }),
        name: 'nest-cluster',
        timeout: CONNECT_TIMEOUT_MS,
        maxReconnectAttempts: -1,
        // Called between attempts.
        reconnectDelayHandler: () => {
          if (this.opened !== undefined) endAttempt(this.opened);
          return RECONNECT_MS * (1 + BACKGROUND_RUNTIME.random() / 2);
        },
        pingInterval: PING_MS,
        noAsyncTraces: true,
      });
      if (signal.aborted) await connection.close();
      return (this.opened = connection);
    } catch (error) {
      this.opening = undefined;
      this.retryAt = monotonicMs() + RECONNECT_MS;
      const to = servers.join(', ');
      throw new NatsError(FAILURES.unconnected, `cannot connect to ${to}: ${withRemedy(messageOf(error))}`);
    }
  }
}

function headersOf(fields: Readonly<Record<string, string>>): MsgHdrs {
  const all = headers();
  for (const [name, value] of Object.entries(fields)) all.set(name, value);
  return all;
}

function answerOf(text: string): Answer {
  const answer: unknown = JSON.parse(text);
  if (!isRecord(answer)) throw new Error(`NATS has answered ${text.slice(0, 100)}`);
  const { error } = answer;
  if (isRecord(error))
    throw new NatsError(String(error['err_code']), withRemedy(String(error['description'])));
  return answer;
}
