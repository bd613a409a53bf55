/**
 * The stream `nest-cluster`: the leases and the addresses of all clusters. Created by the first node that needs it.
 *
 * L1: JetStream loses no write that it has acknowledged, unless the power fails or an operator restores a backup. If
 * the stream is deleted, the next one is empty, and candidates wait for a whole lease. Its sequence numbers start at
 * the time of its creation in microseconds, so they do not repeat those of the earlier stream, and a write that refers
 * to one is refused. The server compares the number in the same step as it stores the message. A time of creation that
 * is read separately could have changed by then, so leases have no era.
 */
import { isDeepStrictEqual } from 'node:util';
import { isRecord, messageOf } from '@nest-cluster/core/engine';
import type { Answer, NatsClient } from './nats-client.js';
import { ANSWERS, FAILURES, hasCode, NatsError } from './nats-error.js';
import type { StreamStorage } from './stream-storage.js';

export const STREAM = 'nest-cluster';
/** First part of all subjects that the stream stores. */
export const STORED = `${STREAM}.`;
/** First part of the subjects that deliver each message after it was stored. */
export const CHANGED = `${STREAM}.changed.`;

export interface StreamConfig {
  readonly name: string;
  /** Settings that must be so. A stream with other values for the rest is used as it is. */
  readonly required: Answer;
  /** Further settings for the node that creates it. */
  readonly initial: Answer;
  /** Its size if the account requires one, in bytes. Undefined if only the application can know it. */
  readonly sufficientBytes?: number;
}

export const CLUSTER_STREAM: StreamConfig = {
  name: STREAM,
  required: {
    subjects: [`${STORED}lease.>`, `${STORED}contact.>`],
    retention: 'limits',
    max_msgs_per_subject: 1,
    // Leases are not read this way, because a replica may answer.
    allow_direct: true,
    allow_msg_ttl: true,
    republish: { src: `${STORED}>`, dest: `${CHANGED}>` },
  },
  initial: { max_msg_size: 16_384 },
  // About 10,000 leases and addresses.
  sufficientBytes: 4 * 1_024 * 1_024,
};

/** Single messages can expire since 2.11.0. Before 2.11.2, a restart may empty a stream that has a `first_seq`. */
const VERSION_MIN = '2.11.2';

/** Creates the stream if there is none. Returns how it is stored. */
export async function setUpStream(
  client: NatsClient,
  stream: StreamConfig,
  replicas?: number,
): Promise<StreamStorage> {
  const { info } = await client.connection();
  checkVersion(info?.version);
  const found = await findOrCreate(client, stream, replicas ?? (info?.cluster === undefined ? 1 : 3));
  const config = fieldsOf(found['config']);
  // Behind a leaf node, another server has the stream.
  checkVersion(fieldsOf(config['metadata'])['_nats.ver']);
  const wrong = Object.entries(stream.required).filter(
    ([name, value]) => !isDeepStrictEqual(config[name], value),
  );
  if (wrong.length > 0) {
    const list = wrong.map(
      ([name, value]) => `${name} ${JSON.stringify(value)} instead of ${JSON.stringify(config[name])}`,
    );
    const problem = `the stream ${stream.name} must have ${list.join(', ')}`;
    throw new NatsError(FAILURES.unusable, `${problem}: correct its configuration, or delete it`);
  }
  const { name, leader } = fieldsOf(found['cluster']);
  const isNear = leader === undefined ? info?.jetstream === true : leader === info?.server_name;
  return {
    isOnDisk: config['storage'] === 'file',
    replicas: Number(config['num_replicas']),
    isRemote: !isNear && (name === undefined || name !== info?.cluster),
  };
}

async function findOrCreate(
  client: NatsClient,
  { name, required, initial, sufficientBytes }: StreamConfig,
  replicas: number,
): Promise<Answer> {
  const call = (action: string, body: object): Promise<Answer> =>
    client.request(`${client.api}.STREAM.${action}.${name}`, JSON.stringify(body));
  try {
    return await call('INFO', {});
  } catch (error) {
    if (hasCode(error, FAILURES.unanswered, ANSWERS.noJetStreamForAccount))
      throw new NatsError(
        FAILURES.unusable,
        'JetStream is disabled: enable it in the configuration of NATS, or check the option domain (CLUSTER_NATS_DOMAIN)',
      );
    if (!hasCode(error, ANSWERS.noStream)) throw error;
  }
  const config = {
    ...required,
    ...initial,
    name,
    storage: 'file',
    num_replicas: replicas,
    first_seq: Date.now() * 1_000,
  };
  try {
    return await call('CREATE', config).catch((error: unknown) => {
      if (sufficientBytes === undefined || !hasCode(error, ANSWERS.maxBytesRequired)) throw error;
      return call('CREATE', { ...config, max_bytes: sufficientBytes });
    });
  } catch (error) {
    // Another node has created it at the same time.
    if (hasCode(error, ANSWERS.nameInUse)) return await call('INFO', {});
    const code = error instanceof NatsError ? error.code : FAILURES.unusable;
    throw new NatsError(code, `the stream ${name} cannot be created: ${messageOf(error)}`);
  }
}

function checkVersion(version: unknown): void {
  if (typeof version === 'string' && version.localeCompare(VERSION_MIN, 'en', { numeric: true }) < 0)
    throw new NatsError(
      FAILURES.unusable,
      `the NATS server has version ${version}, but must have ${VERSION_MIN} or later`,
    );
}

function fieldsOf(value: unknown): Answer {
  return isRecord(value) ? value : {};
}
