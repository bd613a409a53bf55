import type { NatsConnection } from '@nats-io/transport-node';
import { ClusterStream } from './cluster-stream.js';
import { NatsClient } from './nats-client.js';

describe('the stream', () => {
  /** A server of this version that always sends this answer. */
  const streamOf = (version: string, answer: string): ClusterStream => {
    const connection = {
      info: { version },
      isClosed: () => false,
      request: async () => ({ string: () => answer }),
    };
    return new ClusterStream(
      new NatsClient({ connection: connection as unknown as NatsConnection, servers: [] }, 1_000),
    );
  };

  it.each(['2.11.1', '2.11.0', '2.10.29', '2.9.0', '1.99.0'])(
    'cannot be used with NATS %s',
    async (version) => {
      const reading = streamOf(version, '{}').read('lease.shop');
      await expect(reading).rejects.toThrow(
        `the NATS server has version ${version}, but must have 2.11.2 or later`,
      );
    },
  );

  it('cannot be used on an old hub behind a new leaf node', async () => {
    const reading = streamOf('2.11.10', '{"config":{"metadata":{"_nats.ver":"2.11.1"}}}').read('lease.shop');
    await expect(reading).rejects.toThrow('has version 2.11.1, but');
  });

  it.each(['', 'null', '[]', '"x"', '{', '{}', '{"config":1}', '{"error":{}}'])(
    'rejects the answer %j',
    async (answer) => {
      await expect(streamOf('2.11.2', answer).read('lease.shop')).rejects.toThrow(/\w/);
    },
  );
});
