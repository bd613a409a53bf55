/** How quickly control planes in real processes answer and detect a failure. */
import { ControlPlaneNode } from '../../support/control-plane-node.js';
import { distribution, until } from '../../support/until.js';
import { clock, leaders, nodes } from '../../system/cluster/three-control-planes.js';

it('three processes elect one leader, and asking for it costs no message', async () => {
  const [a] = nodes as [ControlPlaneNode];
  await expect(leaders()).resolves.toHaveLength(1);
  const nanos = await a.ask<number>('cost');
  process.stderr.write(`asking who leads: ${nanos.toFixed(0)} ns\n`);
  // About 200 ns on an idle machine. A message would take at least ten times the limit.
  expect(nanos).toBeLessThan(10_000);
});

it('M2: a killed process is detected', async () => {
  const [a, b, c] = nodes as [ControlPlaneNode, ControlPlaneNode, ControlPlaneNode];
  const killed = clock();
  b.signal('SIGKILL');
  const took = await Promise.all(
    [a, c].map(async (node) => (await until('it is down', () => node.lives('nodeDown', 'b')[0])).at - killed),
  );
  process.stderr.write(`killed process down: ${distribution(took)}\n`);
  expect(Math.max(...took)).toBeLessThan(2_000);
});
