/** The store in real processes that are killed, stopped and blocked while each node writes. */
import { setTimeout as pause } from 'node:timers/promises';
import { green, sameContent } from '../../support/store-driver.js';
import { until, withRoom } from '../../support/until.js';
import { environment } from '../../system/features/store-processes.js';

it('S2: no acknowledged write is lost when nodes are killed, stopped or blocked, and all converge', async () => {
  const start = await environment(3);
  const nodes = ['a', 'b', 'c'].map((name) => start(`${name}@store`));
  await green(nodes);
  const writers = [...nodes];
  for (const [index, node] of nodes.entries()) await node.ask('write', { prefix: `${index}-`, lanes: 4 });
  await pause(1_000);

  await nodes[2]?.end();
  await pause(500);
  const again = start('c@store');
  nodes[2] = again;
  writers.push(again);
  await until('the new c has the store', async () => (await again.state()).ready);
  await again.ask('write', { prefix: '3-', lanes: 4 });

  nodes[1]?.signal('SIGSTOP');
  await pause(3_000);
  nodes[1]?.signal('SIGCONT');
  await pause(500);
  await nodes[0]?.ask('block', 3_000);
  // The blocked node receives what was written meanwhile. On a slow machine that takes more than a second.
  await pause(3_000);

  await Promise.all(nodes.map((node) => node.ask('stop')));
  const quiet = Date.now();
  const { size } = await sameContent(nodes);
  const equalAfterMs = Date.now() - quiet;
  const held = new Set(await again.ask<string[]>('keys'));
  const acked = writers.flatMap((writer) => writer.acked);
  const lost = acked.filter((key) => !held.has(key));
  console.log(
    `${acked.length} acknowledged, ${lost.length} lost, ${size} held; equal ${equalAfterMs} ms after the last write`,
  );
  expect(acked.length).toBeGreaterThan(1_000);
  expect(lost).toEqual([]);
  expect(equalAfterMs).toBeLessThanOrEqual(withRoom(1_000));
  await green(nodes);
});
