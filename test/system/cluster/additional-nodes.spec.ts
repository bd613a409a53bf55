/**
 * L5: when nodes beyond `size` are killed, the quorum shrinks again, and the cluster tolerates the next crash
 * as before.
 */
import { DemoCluster } from '../../support/demo-cluster.js';
import { until } from '../../support/until.js';

const FALLS_MS = 30_000;

it('L5: within 30 s after the fourth node of three was killed, three are expected and two are enough', async () => {
  const cluster = await DemoCluster.start(3);
  try {
    const guest = cluster.add('guest@test');
    await cluster.settled();
    await guest.end('SIGKILL');
    const since = Date.now();
    const leader = await cluster.settled('green', FALLS_MS);
    process.stdout.write(`green again after ${Date.now() - since} ms\n`);
    await leader.end('SIGKILL');
    const [one] = cluster.others(leader);
    await until('the other two have a leader', async () => {
      const status = await one?.status();
      return status?.state === 'yellow' && status.leader !== null && status.leader.node !== leader.name;
    });
  } finally {
    await cluster.stop();
  }
});

it('L5: if half of the nodes are killed at once, two of them more than the size, the others on their host have a leader', async () => {
  const cluster = await DemoCluster.start(2);
  try {
    const guests = ['n3@test', 'n4@test'].map((name) => cluster.add(name));
    await cluster.settled();
    await Promise.all(guests.map((guest) => guest.end('SIGKILL')));
    await cluster.settled('green', FALLS_MS);
  } finally {
    await cluster.stop();
  }
});
