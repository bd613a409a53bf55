/** The store in real processes. */
import { green, sameContent } from '../../support/store-driver.js';
import { until } from '../../support/until.js';
import { environment } from './store-processes.js';

it.each([
  ['with TLS', {}],
  ['without TLS', { CLUSTER_SECRET: '', CLUSTER_INSECURE: 'true' }],
])('S1: writes are acknowledged after bursts of any size, %s', async (_, settings) => {
  const start = await environment(2, settings);
  const nodes = [start('a@store'), start('b@store')] as const;
  await green(nodes);
  for (const count of [30, 100, 300]) {
    await nodes[0].ask('fill', 'burst-', count, 16_000);
    await nodes[0].ask('set', 'last', count);
    expect(await nodes[1].ask('get', 'last')).toBe(count);
  }
});

it('S6: a subscriber on a node that does not read learns how many changes it has missed', async () => {
  const start = await environment(3);
  const nodes = [start('a@store'), start('b@store'), start('c@store')] as const;
  const [writer, , slow] = nodes;
  await green(nodes);
  await slow.ask('subscribe', 'large-0');
  slow.signal('SIGSTOP');
  const count = 40;
  for (let at = 0; at < count; at++) await writer.ask('fill', 'large-', 1, 1_000_000 + at);
  slow.signal('SIGCONT');
  await sameContent(nodes);
  const { changes, missed } = await slow.ask<{ changes: number; missed: number }>('subscription');
  expect(missed).toBeGreaterThan(0);
  expect(changes + missed).toBe(count);
});

it('S7: a joining node copies 100,000 keys of 100 bytes during writes, and misses none', async () => {
  const start = await environment(3);
  const nodes = [start('a@store'), start('b@store')];
  await until('both have the store', async () =>
    (await Promise.all(nodes.map((node) => node.state()))).every(({ ready, size }) => ready && size === 0),
  );
  await nodes[0]?.ask('fill', 'key-', 100_000, 100);
  await sameContent(nodes);
  await nodes[1]?.ask('write', { prefix: 'meanwhile-', lanes: 4 });
  const joining = start('c@store');
  const began = await until('c runs', async () => (await joining.state()) && Date.now());
  const cpuBefore = await joining.ask<number>('cpuMs');
  const ready = await until('c has the store', async () => {
    const state = await joining.state();
    return state.ready && state;
  });
  const joinMs = Date.now() - began;
  const cpuMs = (await joining.ask<number>('cpuMs')) - cpuBefore;
  expect(ready.size).toBeGreaterThanOrEqual(100_000);
  await nodes[1]?.ask('stop');
  const { size } = await sameContent([...nodes, joining]);
  console.log(`joined 100,000 keys in ${joinMs} ms, with ${Math.round(cpuMs)} ms of processor time`);
  expect(size).toBe(100_000 + (nodes[1]?.acked.length ?? 0));
  // The elapsed time depends on the other tests. `npm run bench -- store` checks it.
  expect(cpuMs).toBeLessThan(6_000);
});

it('S4: deleted keys use no memory', async () => {
  const start = await environment(3);
  const nodes = ['a', 'b', 'c'].map((name) => start(`${name}@store`));
  await green(nodes);
  for (let round = 0; round < 5; round++) {
    const node = nodes[round % 3];
    await node?.ask('fill', `round-${round}-`, 5_000, 20);
    await node?.ask('clear');
  }
  await until('no delete is remembered anywhere', async () =>
    (await Promise.all(nodes.map((node) => node.state()))).every(({ size }) => size === 0),
  );
});

it('N2: the process can end once the application is closed', async () => {
  const start = await environment(1);
  const node = start('a@store');
  await until('it has the store', async () => (await node.state()).ready);
  const ended = new Promise((resolve) => node.process.once('exit', resolve));
  await node.ask('close');
  node.process.disconnect();
  expect(await ended).toBe(0);
});
