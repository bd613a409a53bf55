/** Reads and writes the last message of each subject in the stream. Subjects are given without their first part. */
import type { Msg } from '@nats-io/transport-node';
import { isRecord, untilAborted } from '@nest-cluster/core/engine';
import type { NatsClient } from './nats-client.js';
import { ANSWERS, FAILURES, hasCode, NatsError } from './nats-error.js';
import { ReadyStream } from './ready-stream.js';
import type { StreamStorage } from './stream-storage.js';
import { CHANGED, CLUSTER_STREAM, STORED, STREAM } from './stream-setup.js';

/** A message that is the last one of its subject. */
export interface StoredText {
  readonly text: string;
  /** Its sequence number. */
  readonly version: string;
}

/** Maximum number and total length of the messages in a list. */
const LIST_MAX = 4_096;
const LIST_BYTES_MAX = 8_388_608;
/** All clients share the server's queue of requests. */
const READS_AT_ONCE = 32;

export class ClusterStream {
  private readonly stream: ReadyStream;

  constructor(
    private readonly client: NatsClient,
    replicas?: number,
  ) {
    this.stream = new ReadyStream(client, CLUSTER_STREAM, replicas);
  }

  get storage(): StreamStorage | undefined {
    return this.stream.storage;
  }

  /** The current message of this subject, from the server that decides about writes. */
  async read(subject: string): Promise<StoredText | null> {
    const query = JSON.stringify({ last_by_subj: STORED + subject });
    try {
      const { message } = await this.stream.use(() =>
        this.client.request(`${this.client.api}.STREAM.MSG.GET.${STREAM}`, query),
      );
      const { data = '', seq } = isRecord(message) ? message : {};
      return { text: Buffer.from(String(data), 'base64').toString(), version: versionOf(seq) };
    } catch (error) {
      if (hasCode(error, ANSWERS.noMessage)) return null;
      throw error;
    }
  }

  /**
   * Replaces the message of this subject if it still has this version, or if there is none and `version` is null.
   * Returns the new version, or null if the message is another one.
   */
  async replace(subject: string, version: string | null, text: string): Promise<string | null> {
    const condition = { 'Nats-Expected-Last-Subject-Sequence': version ?? '0' };
    try {
      const { seq } = await this.stream.use(() => this.client.request(STORED + subject, text, condition));
      return versionOf(seq);
    } catch (error) {
      if (hasCode(error, ANSWERS.conflict, ANSWERS.conflictOnly)) return null;
      throw error;
    }
  }

  /** Replaces the message of this subject. It expires after this time, which is rounded up to whole seconds. */
  async put(subject: string, text: string, ttlMs: number): Promise<void> {
    const ttl = { 'Nats-TTL': String(Math.max(1, Math.ceil(ttlMs / 1_000))) };
    await this.stream.use(() => this.client.request(STORED + subject, text, ttl));
  }

  /**
   * The texts of all subjects that match. Only a request that any replica may answer lists them at once, and a replica may be far
   * behind. So its list counts only if it reaches the last message that the leader had before.
   */
  async list(subjects: string): Promise<readonly string[]> {
    const last = await this.read(subjects);
    if (last === null) return [];
    const query = { next_by_subj: STORED + subjects, batch: LIST_MAX, max_bytes: LIST_BYTES_MAX };
    const messages = await this.stream.use(() =>
      this.client.requestList(`${this.client.api}.DIRECT.GET.${STREAM}`, JSON.stringify(query)),
    );
    const isCurrent = Number(messages.at(-1)?.headers?.get('Nats-Sequence')) >= Number(last.version);
    return isCurrent ? messages.map((message) => message.string()) : await this.listAtLeader(subjects);
  }

  /** Calls `changed` after a message was stored, until the signal aborts or the connection is closed. */
  async watch(subjects: string, changed: (stored: StoredText) => void, signal: AbortSignal): Promise<void> {
    // Requests report that there is no connection.
    const connecting = this.client.connection().catch(() => undefined);
    const connection = await untilAborted(connecting, signal);
    if (connection === undefined) return;
    const callback = (error: Error | null, message: Msg): void => {
      if (error === null)
        changed({ text: message.string(), version: message.headers?.get('Nats-Sequence') ?? '' });
    };
    // The client subscribes again after each reconnect.
    const subscription = connection.subscribe(CHANGED + subjects, { callback });
    const error = await untilAborted(subscription.closed, signal);
    subscription.unsubscribe();
    if (error instanceof Error) throw error;
  }

  /** Deletes the message of this subject, unless it is later than this version. */
  async remove(subject: string, version: string): Promise<void> {
    const query = JSON.stringify({ filter: STORED + subject, seq: Number(version) + 1 });
    await this.stream.use(() => this.client.request(`${this.client.api}.STREAM.PURGE.${STREAM}`, query));
  }

  /** The subjects that match and have a message. */
  async listSubjects(subjects: string): Promise<string[]> {
    const query = JSON.stringify({ subjects_filter: STORED + subjects });
    const { state, cluster } = await this.stream.use(() =>
      this.client.request(`${this.client.api}.STREAM.INFO.${STREAM}`, query),
    );
    // During an election, a replica answers this request too.
    if (isRecord(cluster) && !cluster['leader'])
      throw new NatsError(FAILURES.unanswered, `the stream ${STREAM} has no leader`);
    const counts = isRecord(state) && isRecord(state['subjects']) ? state['subjects'] : {};
    return Object.keys(counts).map((subject) => subject.slice(STORED.length));
  }

  /** Takes one request for each subject. */
  private async listAtLeader(subjects: string): Promise<readonly string[]> {
    const unread = (await this.listSubjects(subjects)).slice(0, LIST_MAX);
    const texts: string[] = [];
    while (unread.length > 0) {
      const reads = unread.splice(0, READS_AT_ONCE).map((subject) => this.read(subject));
      for (const stored of await Promise.all(reads)) if (stored !== null) texts.push(stored.text);
    }
    return texts;
  }
}

function versionOf(sequence: unknown): string {
  if (Number.isSafeInteger(sequence)) return String(sequence);
  throw new Error(`NATS has answered with the sequence number ${String(sequence)}`);
}
