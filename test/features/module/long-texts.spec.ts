/** A long text from a client gets a short refusal. `test/boundaries` checks that no expression is slow on it. */
import { ClusterCrons, ClusterLocks, ClusterRateLimiter } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
beforeAll(
  async () =>
    void (cluster = await ClusterTestingModule.start({
      nodes: 1,
      time: 'virtual',
      module: (node) => ({ imports: [node] }),
    })),
);
afterAll(() => cluster.close());

it.each([' ', '1', '\n', '1,'])('refuses 60,000 times %j in few words', async (part) => {
  const text = `2030-01-31${part.repeat(60_000)}08:00`;
  const node = cluster.nodes[0]!;
  const crons = node.get(ClusterCrons);
  const calls = [
    () => crons.schedule('mail', { name: 'a', at: text }),
    () => crons.schedule('mail', { name: 'a', delay: text }),
    () => crons.schedule('mail', { name: 'a', cron: text }),
    () => crons.schedule('mail', { name: 'a', cron: '* * * * *', timeZone: text }),
    () => crons.schedule('mail', { name: text, delay: 0 }),
    () => crons.schedule(text, { name: 'a', delay: 0 }),
    () => crons.listRuns({ since: text }),
    () => node.get(ClusterLocks).acquire('a', { waitMs: text }),
    () => node.get(ClusterRateLimiter).pause('a', text),
    () => node.store.set('a', 1, { ttl: text }),
  ];
  for (const call of calls) await expect(cluster.finish<unknown>(call())).rejects.toThrow(/^.{1,500}$/s);
});
