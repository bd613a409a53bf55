/** A deploy on separate hosts under load. `test/long/cluster/deploys.spec.ts` has further ones. */
import { hostsOf } from '../../support/deploy-hosts.js';
import { Deployment } from '../../support/deployment.js';
import { Lan } from '../../support/lan.js';

it('V2, V4, V6: without a size, new nodes wait for old ones that they cannot reach, and the last of them has everything', async () => {
  const lan = new Lan(4);
  const nodes = new Deployment(hostsOf(lan), {});
  try {
    await nodes.add(1, 2);
    lan.split([3, 4]);
    nodes.start(3, 4);
    await nodes.until(3, 'waits', ({ warnings }) => warnings.includes('CLUSTER_FOUNDING_WAITS'));
    lan.heal();
    await nodes.verify();
    await nodes.stop('SIGTERM', 1, 2, 3);
    await nodes.verify();
    expect([...nodes.losses]).toEqual([]);
  } finally {
    await nodes.close();
    await lan.close();
  }
});
