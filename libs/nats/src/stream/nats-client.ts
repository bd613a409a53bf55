/**
 * The connection to NATS. Connects at the first request, so that a node can start before the servers. Reconnects by
 * itself.
 */
import { connect, headers, type Msg, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';
import { isRecord, messageOf } from '@nest-cluster/core/engine';
import type { NatsSettings } from '../settings.js';
import { FAILURES, NatsError } from './nats-error.js';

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
  private isClosing = false;

  constructor(
    private readonly settings: NatsSettings,
    /** Maximum time for an answer, in milliseconds. */
    private readonly timeoutMs: number,
  ) {}

  /** Rejects if no server accepts a connection. The next call tries again. */
  async connection(): Promise<NatsConnection> {
    const { settings, opened } = this;
    if (settings.connection !== undefined) return settings.connection;
    // The client gives up when the servers have rejected the credentials twice.
    if (opened?.isClosed() && !this.isClosing) this.opening = this.opened = undefined;
    return await (this.opening ??= this.open());
  }

  /** Maximum length of a message without its headers. Undefined until the first connection. */
  get payloadBytesMax(): number | undefined {
    const { info } = this.settings.connection ?? this.opened ?? {};
    return info && info.max_payload - HEADER_BYTES_MAX;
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

  /** Sends a text, and returns the texts of all messages that are sent back before the status that ends a list. */
  async requestList(subject: string, text: string): Promise<readonly string[]> {
    const connection = await this.connection();
    const options = { strategy: 'sentinel', maxWait: this.timeoutMs } as const;
    const texts: string[] = [];
    try {
      for await (const message of await connection.requestMany(subject, text, options)) {
        if (message.data.length > 0) texts.push(message.string());
        else if (LIST_ENDS.includes(message.headers?.code)) return texts;
      }
    } catch (error) {
      throw this.explained(error, subject);
    }
    throw this.late();
  }

  /** Closes the connection, unless the application owns it. */
  async close(): Promise<void> {
    this.isClosing = true;
    await this.opened?.close();
  }

  private explained(error: unknown, subject: string): unknown {
    const problem = messageOf(error);
    if (problem === 'timeout') return this.late();
    if (!problem.startsWith('no responders')) return error;
    return new NatsError(FAILURES.unanswered, `no stream responds to ${subject}`);
  }

  private late(): NatsError {
    return new NatsError(FAILURES.late, `no response within ${this.timeoutMs} ms`);
  }

  private async open(): Promise<NatsConnection> {
    const { servers, token, user, password } = this.settings;
    try {
      const connection = await connect({
        servers: [...servers],
        ...(token !== undefined && { token }),
        ...(user !== undefined && { user, pass: password ?? '' }),
        name: 'nest-cluster',
        timeout: CONNECT_TIMEOUT_MS,
        maxReconnectAttempts: -1,
        reconnectTimeWait: RECONNECT_MS,
        pingInterval: PING_MS,
        noAsyncTraces: true,
      });
      if (this.isClosing) await connection.close();
      return (this.opened = connection);
    } catch (error) {
      this.opening = undefined;
      const to = servers.join(', ');
      throw new NatsError(FAILURES.unconnected, `cannot connect to ${to}: ${messageOf(error)}`);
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
  if (isRecord(error)) throw new NatsError(String(error['err_code']), String(error['description']));
  return answer;
}
