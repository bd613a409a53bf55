import { linked, TestPeers } from '../links/peer.fixture.js';
import { TcpProxy } from '../links/tcp-proxy.fixture.js';
import { until } from '../../support/until.fixture.js';

const peers = new TestPeers();
afterEach(() => peers.close());

describe('address aliases', () => {
  it('each alias of a linked peer or of this node is dialled once, and again after the link has ended', async () => {
    const [a, b] = [await peers.start({ name: 'a' }), await peers.start({ name: 'b' })];
    const [toSelf, toPeer] = [await TcpProxy.start(a.port), await TcpProxy.start(b.port)];
    const dialBoth = (): void => {
      a.transport.dial(toPeer.address);
      a.transport.dial(toSelf.address);
    };
    for (let round = 1; round <= 3; round++) {
      dialBoth();
      await until(() => a.failures.length === round, 'one dial has reached this node');
      await linked(a, b);
    }
    expect(a.dialFailures).toEqual(['self', 'self', 'self']);
    a.transport.closeLink(b.self.incarnation);
    await until(() => a.linked.size === 0, 'a is alone');
    dialBoth();
    await linked(a, b);
    expect([toSelf.count, toPeer.count]).toEqual([1, 2]);
    await Promise.all([toSelf.close(), toPeer.close()]);
  });
});
