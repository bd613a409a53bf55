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
import { isRecord } from '@nest-cluster/core/engine';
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
};

/** First version in which single messages can expire. */
const VERSION_MIN = [2, 11] as const;

/** Creates the stream if there is none. Returns how it is stored. */
export async function setUpStream(
  client: NatsClient,
  stream: StreamConfig,
  replicas?: number,
): Promise<StreamStorage> {
  const { info } = await client.connection();
  if (info !== undefined && !isSupported(info.version))
    throw new NatsError(
      FAILURES.unusable,
      `the NATS server has version ${info.version}, but must have ${VERSION_MIN.join('.')} or later`,
    );
  const config = await findOrCreate(client, stream, replicas ?? (info?.cluster === undefined ? 1 : 3));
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
  return { isOnDisk: config['storage'] === 'file', replicas: Number(config['num_replicas']) };
}

async function findOrCreate(
  client: NatsClient,
  { name, required, initial }: StreamConfig,
  replicas: number,
): Promise<Answer> {
  const call = async (action: string, body: object): Promise<Answer> => {
    const { config } = await client.request(`$JS.API.STREAM.${action}.${name}`, JSON.stringify(body));
    return isRecord(config) ? config : {};
  };
  try {
    return await call('INFO', {});
  } catch (error) {
    if (hasCode(error, FAILURES.unanswered, ANSWERS.noJetStreamForAccount))
      throw new NatsError(FAILURES.unusable, 'JetStream is disabled: enable it in the configuration of NATS');
    if (!hasCode(error, ANSWERS.noStream)) throw error;
  }
  try {
    return await call('CREATE', {
      ...required,
      ...initial,
      name,
      storage: 'file',
      num_replicas: replicas,
      first_seq: Date.now() * 1_000,
    });
  } catch (error) {
    if (!hasCode(error, ANSWERS.nameInUse)) throw error;
    // Another node has created it at the same time.
    return await call('INFO', {});
  }
}

function isSupported(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > VERSION_MIN[0] || (major === VERSION_MIN[0] && minor >= VERSION_MIN[1]);
}
