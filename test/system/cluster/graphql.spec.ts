/** A GraphQL subscription on three processes. One of them is killed. */
import { forkNodes } from '../../support/fork-nodes.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

it('a subscription gets the events of all nodes, and those that come after one was killed', async () => {
  const nodes = await forkNodes('graphql-node.mjs', ['a@blog', 'b@blog', 'c@blog']);
  const [first, second, third] = nodes as [StoreDriver, StoreDriver, StoreDriver];
  const heard = async (node: StoreDriver) => (await node.ask<string[]>('heard')).join();
  try {
    await until('all know each other', async () =>
      (await Promise.all(nodes.map((node) => node.ask('nodes')))).every((count) => count === 3),
    );
    await first.ask('comment', 'one');
    for (const node of nodes) await until('it has the event', async () => (await heard(node)) === 'one');
    await third.end();
    await second.ask('comment', 'two');
    for (const node of [first, second])
      await until('it has both events', async () => (await heard(node)) === 'one,two');
  } finally {
    await Promise.all(nodes.map((node) => node.end()));
  }
});
