/**
 * Hybrid applications in real processes that communicate by Nest's patterns, while nodes are closed and
 * killed.
 */
import { forkNodes } from '../../support/fork-nodes.js';
import { until } from '../../support/until.js';

const NAMES = ['a@orders', 'b@orders', 'c@orders'];

type Outcomes = Readonly<Record<string, number>>;

it('handle requests and events on all nodes; closing a node causes no error, killing one only fails its own requests', async () => {
  const nodes = await forkNodes('hybrid-node.mjs', NAMES);
  const [first, second, third] = nodes;
  if (first === undefined || second === undefined || third === undefined) throw new Error('three are needed');
  try {
    await until('all know each other', async () =>
      (await Promise.all(nodes.map((node) => node.ask('handlers')))).every((count) => count === 3),
    );
    await first.ask('emit', 7);
    await until('all have received it', async () =>
      (await Promise.all(nodes.map((node) => node.ask<number[]>('heard')))).every((ids) => ids[0] === 7),
    );

    const lanes = 16;
    await first.ask('send', lanes);
    const answeredByAll = async () => Object.keys(await first.ask<Outcomes>('outcomes')).length === 3;
    await until('all have answered', answeredByAll);
    await second.ask('close');
    expect(Object.keys(await first.ask<Outcomes>('stop')).sort()).toEqual(NAMES);

    await first.ask('send', lanes);
    await until('both have answered', async () => (await first.ask<Outcomes>('outcomes'))['c@orders']);
    await third.end();
    await until('the other one is forgotten', async () => (await first.ask('handlers')) === 1);
    const { 'a@orders': own, 'c@orders': others, ...failures } = await first.ask<Outcomes>('stop');
    expect([own, others]).toEqual([expect.any(Number), expect.any(Number)]);
    expect(Object.keys(failures).filter((code) => code !== 'CLUSTER_NODE_DOWN')).toEqual([]);
    // Its pending requests, and those that were sent before it was declared down.
    expect(failures['CLUSTER_NODE_DOWN'] ?? 0).toBeLessThanOrEqual(2 * lanes);
  } finally {
    await Promise.all(nodes.map((node) => node.end()));
  }
});
