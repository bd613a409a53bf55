/** Nodes on hosts with unusual names and addresses. */
import { DemoCluster } from '../../support/demo-cluster.js';
import { freePorts } from '../../support/free-port.js';

it.each(['Größe', 'UPPER.example.org', 'x'.repeat(64)])(
  'a node without a configured name starts on the host %s',
  async (host) => {
    const cluster = DemoCluster.of(await DemoCluster.environment(1, { CLUSTER_NODE_NAME: '' }));
    try {
      const inHost = [
        'unshare',
        '--uts',
        'sh',
        '-c',
        'printf %s "$0" > /proc/sys/kernel/hostname && exec "$@"',
        host,
      ];
      const node = await cluster.add('', {}, undefined, inHost).listening();
      expect((await node.status()).self).toMatch(new RegExp(`@${host}$`));
    } finally {
      await cluster.stop();
    }
  },
);

it('static nodes find each other by the name of their machine, even if that is 127.0.1.1, as on Debian', async () => {
  const port = await freePorts(2);
  const addresses = [port, port + 1].map((each) => `machine:${each}`);
  const cluster = DemoCluster.of({ CLUSTER_STRATEGY: 'static', CLUSTER_HOSTS: addresses.join() });
  const onDebian = [
    'unshare',
    '--mount',
    'sh',
    '-c',
    'mount -t tmpfs none /mnt && echo "127.0.1.1 machine" > /mnt/hosts && mount --bind /mnt/hosts /etc/hosts && exec "$@"',
    'sh',
  ];
  try {
    for (const each of [port, port + 1])
      cluster.add(`n${each}@test`, { CLUSTER_PORT: String(each) }, undefined, onDebian);
    await cluster.settled();
  } finally {
    await cluster.stop();
  }
});
