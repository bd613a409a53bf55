import { Logger, Module } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import type { Address } from '@nest-cluster/protocol';
import { MemoryNetwork } from '../../channels/memory-network.js';
import type { ControlPlaneCounters } from '../../backend/control-plane.js';
import { ClusterModule } from '../../module/cluster.module.js';
import { turn } from '../fakes.fixture.js';
import { ALONE_MS, NoPeersWarning, type NodeFacts } from './no-peers-warning.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { NODE_RUNTIME } from '../../support/runtime.js';

type Dials = NonNullable<ControlPlaneCounters['failedDials']>;
const dial = (address: string, failure: Dials[number]['failure']) => ({
  address: address as Address,
  failure,
});

describe('the warning about missing peers', () => {
  const warn = jest.fn();

  beforeEach(() => jest.useFakeTimers());
  afterEach(() => {
    jest.useRealTimers();
    warn.mockReset();
  });

  async function after(
    ms: number,
    around: Partial<NodeFacts>,
    dials: Dials = [],
    warnings = ClusterWarnings.to({ warn, log: warn }),
  ): Promise<string[]> {
    const warning = new NoPeersWarning(warnings, NODE_RUNTIME);
    warning.watch({
      address: '10.0.0.1:45893',
      strategy: 'static',
      size: undefined,
      hasPeers: () => false,
      found: () => [],
      counters: () => Promise.resolve({ failedDials: dials }),
      ...around,
    });
    await jest.advanceTimersByTimeAsync(ms);
    warning.stop();
    return (warn.mock.calls as [string][]).map(([text]) => text);
  }

  it('lists found addresses, failed dials with reasons, and a remedy, once', async () => {
    const dials = [dial('10.0.0.1:45893', 'self'), dial('10.0.0.2:45893', 'refused')];
    const logged = await after(
      10 * ALONE_MS,
      { found: () => ['10.0.0.1:45893', '10.0.0.2:45893', '10.0.0.3:45893'] },
      [...dials, dial('10.0.0.3:45893', 'unreachable')],
    );
    expect(logged).toEqual([
      'this node reached no other node in 20 s. Discovery by static found 10.0.0.2:45893, 10.0.0.3:45893; failed dials: ' +
        '10.0.0.2:45893: connection refused, 10.0.0.3:45893: no answer in time. Check that the nodes are running, that these ' +
        'addresses are theirs (CLUSTER_ADVERTISE), and that the ports are open in both directions (CLUSTER_NO_PEERS)',
    ]);
  });

  it('says nothing if another process has the name of this node, because a warning already says so', async () => {
    const warnings = ClusterWarnings.to({ warn, log: warn });
    warnings.hold('CLUSTER_NAME_TAKEN', 'the name a belongs to a running process');
    expect(await after(ALONE_MS, { found: () => ['10.0.0.2:45893'] }, [], warnings)).toEqual([]);
  });

  it('reports that discovery found no other node when `size` expects some, with a remedy for development', async () => {
    const logged = await after(ALONE_MS, { size: 3 });
    expect(logged).toEqual([
      expect.stringMatching(/found no other node in 20 s, but size is 3.*In development.*CLUSTER_SIZE/),
    ]);
  });

  it.each<[string, number, Partial<NodeFacts>]>([
    ['before the timeout', ALONE_MS - 1, { size: 3 }],
    ['when it has met another node', ALONE_MS, { size: 3, hasPeers: () => true }],
    ['when no other node is expected', ALONE_MS, { size: 1 }],
    ['when `size` is unset and it found only itself', ALONE_MS, { found: () => ['10.0.0.1:45893'] }],
    [
      'when the counters cannot be read',
      ALONE_MS,
      { size: 3, counters: () => Promise.reject(new Error('gone')) },
    ],
  ])('is not logged %s', async (_, ms, around) => {
    expect(await after(ms, around)).toEqual([]);
  });

  it('lists only some of many addresses', async () => {
    const found = Array.from({ length: 100 }, (_, index) => `10.0.1.${index}:1`);
    const [logged] = await after(ALONE_MS, { found: () => found });
    expect(logged).toMatch(/10\.0\.1\.7:1 and 92 more; failed dials: none/);
  });
});

describe('a node whose contact points are all dead', () => {
  it('passes the failed dials, the contact points and the member count to the warning', async () => {
    Logger.overrideLogger(false);
    const watch = jest.spyOn(NoPeersWarning.prototype, 'watch');
    const strategy = { name: 'stale', discover: () => Promise.resolve(['127.0.0.9:7']) };
    const { transport } = new MemoryNetwork();
    @Module({
      imports: [ClusterModule.forRoot({ strategy, name: 'me', size: 2, thread: 'main', transport })],
    })
    class App {}
    const app = await (await Test.createTestingModule({ imports: [App] }).compile()).init();
    try {
      const [around] = watch.mock.calls[0] ?? [];
      let dials: Dials = [];
      while (dials.length === 0) {
        await turn();
        dials = (await around?.counters())?.failedDials ?? [];
      }
      expect(dials).toEqual([dial('127.0.0.9:7', 'refused')]);
      expect(around).toMatchObject({ strategy: 'stale', size: 2 });
      expect([around?.found(), around?.hasPeers()]).toEqual([['127.0.0.9:7'], false]);
    } finally {
      await app.close();
      watch.mockRestore();
    }
  });
});
