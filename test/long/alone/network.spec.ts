/** Hosts with a real network between them find, lose and find each other in time. */
import { Lan, type HostNode } from '../../support/lan.js';
import { withRoom } from '../../support/until.js';
import { environment, green } from '../../system/hosts/gossiping-hosts.js';

const GREEN_FIRST_MS = 10_000;

describe.each([
  ['multicast with its defaults', {}],
  ['broadcast only', { CLUSTER_GOSSIP_BROADCAST_ONLY: 'true' }],
  ['one chosen interface', { CLUSTER_GOSSIP_INTERFACE: 'eth0' }],
])('three hosts that find each other by %s', (_how, more) => {
  let lan: Lan;
  let nodes: HostNode[];

  beforeAll(async () => {
    lan = new Lan(3);
    const env = environment(more);
    const since = Date.now();
    nodes = [1, 2, 3].map((host) => lan.start(host, `n${host}@host`, env));
    await green(nodes, since);
    expect(Date.now() - since).toBeLessThan(withRoom(GREEN_FIRST_MS));
  });

  afterAll(() => lan.close());

  it('M3, D2, P1: a host whose cable is pulled is down within 5 s, and returns soon after it is plugged in', async () => {
    const [first, second, third] = nodes as [HostNode, HostNode, HostNode];
    const since = Date.now();
    lan.unplug(3);
    for (const node of [first, second]) {
      const down = await node.hears(
        'n3 down',
        since,
        ({ type, node: about }) => type === 'nodeDown' && about === 'n3@host',
      );
      expect(down.reason).toBe('failed');
      expect(down.at - since).toBeLessThanOrEqual(withRoom(5_000));
    }
    await third.hears(
      'that it is alone',
      since,
      ({ type, state }) => type === 'stateChanged' && state === 'red',
    );
    const plugged = Date.now();
    lan.plug(3);
    await green(nodes, plugged);
    for (const node of nodes) {
      await node.hears('of the partition', plugged, ({ type }) => type === 'partitionDetected');
    }
  });
});
