/**
 * W2: without a secret, processes of one user on one machine form a cluster, wherever the key can be stored.
 * Processes of other users cannot join.
 */
import { rmSync } from 'node:fs';
import { DemoCluster } from '../../support/demo-cluster.js';
import { until } from '../../support/until.js';

const isRoot = process.getuid?.() === 0;
const as = (uid: number): string[] =>
  `setpriv --reuid=${uid} --regid=${uid} --clear-groups --inh-caps=+dac_override --ambient-caps=+dac_override`.split(
    ' ',
  );
/** This user has another home directory, and so another key. It may read this repository. */
const OTHER_USER = isRoot ? as(65_534) : ['unshare', '-r'];
/** Like a container with a read-only root and a user without an entry, and so without a home directory. */
const CONTAINED = [
  'unshare',
  isRoot ? '-m' : '-rm',
  'sh',
  '-c',
  'mount -o remount,bind,ro / && exec "$@"',
  'sh',
].concat(isRoot ? as(54_321) : []);

let cluster: DemoCluster;

beforeEach(async () => {
  const { CLUSTER_SECRET: _, ...env } = await DemoCluster.environment(3);
  cluster = DemoCluster.of({ ...env, CLUSTER_DISCOVERY_INTERVAL_MS: '500' });
});

afterEach(async () => {
  await cluster.stop();
  for (const uid of [65_534, 54_321])
    for (const folder of ['/tmp', '/dev/shm'])
      rmSync(`${folder}/nest-cluster-${uid}`, { recursive: true, force: true });
});

it('W2: three processes of one user form a cluster, and a process of another user cannot join', async () => {
  for (const name of ['n1', 'n2', 'n3']) cluster.add(name);
  const leader = await cluster.settled();
  const stranger = await cluster.add('stranger', {}, undefined, OTHER_USER).listening();
  await until('both sides say why', () =>
    [leader, stranger].every(({ log }) => log.some((line) => /unknown key.*another user/i.test(line))),
  );
  const names = async (of: typeof leader): Promise<string[]> =>
    (await of.status()).nodes.map(({ name }) => name).sort();
  expect(await names(leader)).toEqual(['n1', 'n2', 'n3']);
  expect(await names(stranger)).toEqual(['stranger']);
});

it('W2: they form a cluster in a container with a read-only root and without a home directory', async () => {
  for (const name of ['n1', 'n2', 'n3']) cluster.add(name, {}, undefined, CONTAINED);
  const { log } = await cluster.settled();
  expect(log.join('\n')).toContain('only processes of this user on this machine can join');
});
