/** Hosts with a real network between them have changing and ambiguous addresses. */
import { Lan, type Heard, type HostNode } from '../../support/lan.js';
import { environment, green } from './gossiping-hosts.js';

describe('three hosts of which one gets another address', () => {
  it('T4: continue without a restart, and learn the new address', async () => {
    const lan = new Lan(3);
    try {
      const env = environment();
      const since = Date.now();
      const nodes = [1, 2, 3].map((host) => lan.start(host, `n${host}@host`, env));
      await green(nodes, since);
      const moved = Date.now();
      lan.readdress(3, '10.77.0.33');
      // On a busy machine it may be down for a moment before its new address arrives.
      const isMove = ({ node, address }: Heard): boolean =>
        node === 'n3@host' && address?.startsWith('10.77.0.33:') === true;
      for (const node of nodes.slice(0, 2)) {
        const change = await node.hears('of the new address', moved, isMove);
        expect(change.address).toContain('10.77.0.33:');
      }
      await green(nodes, moved);
    } finally {
      await lan.close();
    }
  });
});

describe('virtual machines whose first address is the same', () => {
  it.each([
    ['any port', {}],
    ['the same port', { CLUSTER_PORT: '45893' }],
  ])('find each other by their second network, with %s', async (_, more) => {
    const lan = new Lan(3, '10.0.2.15');
    try {
      const env = environment(more);
      const since = Date.now();
      const nodes = [1, 2, 3].map((host) => lan.start(host, `n${host}@host`, env));
      await green(nodes, since);
      const isReachable = ({ node, address }: Heard): boolean =>
        node === 'n2@host' && address?.startsWith('10.77.0.2:') === true;
      const { address } = await (nodes[0] as HostNode).hears('where n2 is', since, isReachable);
      expect(address).toContain('10.77.0.2:');
    } finally {
      await lan.close();
    }
  });
});
