/**
 * The stream `nest-cluster-store`: the entries of all clusters, with one message for each. Created by the first node
 * that needs it. Subjects are given without their first part.
 *
 * A deleted entry is a message that expires. Nodes that were disconnected for longer list all entries again.
 */
import { isRecord } from '@nest-cluster/core/engine';
import type { NatsSettings } from '../settings.js';
import type { Answer, NatsClient } from '../stream/nats-client.js';
import { ANSWERS, hasCode } from '../stream/nats-error.js';
import { ReadyStream } from '../stream/ready-stream.js';
import { STORED, type StreamConfig } from '../stream/stream-setup.js';
import type { StreamStorage } from '../stream/stream-storage.js';
import { EntryConsumer } from './entry-consumer.js';
import { inboxOf } from '../host/inbox.js';

const STREAM = 'nest-cluster-store';
const CONFIG: Omit<StreamConfig, 'initial'> = {
  name: STREAM,
  required: {
    subjects: [`${STORED}store.>`],
    retention: 'limits',
    max_msgs_per_subject: 1,
    // A full stream must refuse writes, and not delete entries.
    discard: 'new',
    max_age: 0,
    allow_msg_ttl: true,
  },
};
/** Only deletions have this header. */
const TTL = 'Nats-TTL';
/** Room for the subject, the headers and the other fields of an answer, in bytes. */
const ENVELOPE_BYTES = 4_096;
/** Maximum number of attempts to get a consumer on the right server. */
const ATTEMPTS_MAX = 32;

/** The last message of a subject. */
export interface CurrentMessage {
  readonly sequence: number;
  /** Null if the entry was deleted. */
  readonly bytes: Uint8Array | null;
}

export class EntryStream {
  private readonly stream: ReadyStream;

  constructor(
    private readonly client: NatsClient,
    /** Time for which NATS keeps a deletion, in milliseconds. */
    readonly deletionsKeptMs: number,
    { replicas, maxBytes }: Pick<NatsSettings, 'replicas' | 'maxBytes'>,
  ) {
    this.stream = new ReadyStream(client, { ...CONFIG, initial: { max_bytes: maxBytes } }, replicas);
  }

  get storage(): StreamStorage | undefined {
    return this.stream.storage;
  }

  /**
   * Maximum length of an entry that `read` can return. Its answer is in base64, and a leaf node closes its link to the hub, for
   * all clients, if that exceeds `max_payload`.
   */
  get readBytesMax(): number | undefined {
    const bytes = this.client.payloadBytesMax;
    return bytes !== undefined && this.storage?.isRemote
      ? Math.floor(((bytes - ENVELOPE_BYTES) * 3) / 4)
      : bytes;
  }

  isRemote(): Promise<boolean> {
    return this.stream.use(async () => this.storage?.isRemote === true);
  }

  /** Like `read`, for an entry of any length. Takes a consumer, which NATS keeps for some seconds. */
  async readLarge(subject: string, signal: AbortSignal): Promise<CurrentMessage | undefined> {
    const consumer = await this.consume(subject, 1);
    const message = consumer.pending === 0 ? undefined : await consumer.read((first) => first, signal);
    signal.throwIfAborted();
    return message;
  }

  /** From the server that decides about writes. */
  async read(subject: string): Promise<CurrentMessage | undefined> {
    const query = JSON.stringify({ last_by_subj: STORED + subject });
    try {
      const { message } = await this.api('STREAM.MSG.GET', query);
      const { data = '', hdrs = '', seq } = isRecord(message) ? message : {};
      const isDeleted = Buffer.from(String(hdrs), 'base64').includes(`${TTL}:`);
      return { sequence: sequenceOf(seq), bytes: isDeleted ? null : Buffer.from(String(data), 'base64') };
    } catch (error) {
      if (hasCode(error, ANSWERS.noMessage)) return undefined;
      throw error;
    }
  }

  /**
   * Replaces the message of this subject; null deletes the entry. Only if the last one has this sequence number, if
   * given, and 0 if there must be none. Resolves with the new number once NATS has stored the message.
   */
  async write(subject: string, bytes: Uint8Array | null, last?: number): Promise<number | 'conflict'> {
    const headers = {
      ...(bytes === null && { [TTL]: String(this.deletionsKeptMs / 1_000) }),
      ...(last !== undefined && { 'Nats-Expected-Last-Subject-Sequence': String(last) }),
    };
    const fields = Object.keys(headers).length > 0 ? headers : undefined;
    try {
      const { seq } = await this.stream.use(() => this.client.request(STORED + subject, bytes ?? '', fields));
      return sequenceOf(seq);
    } catch (error) {
      if (hasCode(error, ANSWERS.conflict, ANSWERS.conflictOnly)) return 'conflict';
      throw error;
    }
  }

  /**
   * Starts to read the messages from this sequence number on. NATS puts the consumer on any server that stores the
   * stream. Another one than the leader may lack the last changes, so this repeats until it is the leader.
   */
  async consume(subjects: string, from: number): Promise<EntryConsumer> {
    const connection = await this.client.connection();
    const leader = leaderOf(await this.api('STREAM.INFO', ''));
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const inbox = inboxOf(connection);
      const config = EntryConsumer.config(inbox, STORED + subjects, from);
      const body = JSON.stringify({ stream_name: STREAM, config });
      const info = await this.api('CONSUMER.CREATE', body, `.${config.name}.${STORED}${subjects}`);
      if ((leaderOf(info) ?? leader) === leader) return new EntryConsumer(connection, inbox, info);
    }
    throw new Error('NATS has not created a consumer on the leader of the stream');
  }

  private api(action: string, body: string, rest = ''): Promise<Answer> {
    return this.stream.use(() => this.client.request(`${this.client.api}.${action}.${STREAM}${rest}`, body));
  }
}

/** The server that decides about a stream or consumer. Undefined for a consumer if there is only one server. */
function leaderOf({ cluster }: Answer): unknown {
  return isRecord(cluster) ? cluster['leader'] : undefined;
}

function sequenceOf(sequence: unknown): number {
  if (typeof sequence === 'number' && Number.isSafeInteger(sequence)) return sequence;
  throw new Error(`NATS has answered with the sequence number ${String(sequence)}`);
}
