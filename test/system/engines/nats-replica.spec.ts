/** A real server, whose list comes from a replica that has stopped at an earlier state. */
import { Readable } from 'node:stream';
import { connect, type Msg } from '@nats-io/transport-node';
import { natsRegistry } from '@nest-cluster/nats/internal';
import { addressOf, describeNats, startNats } from './nats-server.js';
import { Scope } from './nodes.js';

describeNats('a list from a replica of NATS', () => {
  const scope = Scope.ofEachTest();
  const { signal } = new AbortController();

  it.each([
    ['is outdated', 0],
    ['has expired', 2],
  ])('is replaced by that of the leader if it %s', async (_, expired) => {
    const connection = scope.own(await connect({ servers: addressOf(scope.own(await startNats())) }));
    const registry = natsRegistry({ connection, servers: [] }, 'shop');
    const put = (id: string, entry = id) => registry.put(id, entry, 60_000, signal);
    for (const id of ['changed', 'deleted']) await put(id);
    const requestMany = connection.requestMany.bind(connection);
    const earlier: Msg[] = [];
    jest.spyOn(connection, 'requestMany').mockImplementation(async (...args) => {
      if (earlier.length === 0) for await (const message of await requestMany(...args)) earlier.push(message);
      return Readable.from(earlier);
    });
    const requests = jest.spyOn(connection, 'request');
    expect(await registry.list(signal)).toEqual(['changed', 'deleted']);
    expect(requests).toHaveBeenCalledTimes(1);

    earlier.splice(0, expired);
    const added = Array.from({ length: 40 }, (_each, index) => `node.${index}`);
    await Promise.all([
      put('changed', 'new'),
      registry.delete('deleted', signal),
      ...added.map((id) => put(id)),
    ]);
    expect([...(await registry.list(signal))].sort()).toEqual(['new', ...added].sort());
  });
});
