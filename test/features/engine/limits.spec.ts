import { ClusterLocks, registerLease } from '@nest-cluster/core';
import { ClusterTestingModule, MemoryLeaseServer } from '@nest-cluster/testing';
import { MemoryStoreEngine } from '@nest-cluster/testing/internal';

const FAIL_OVER = 'While it fails over, two nodes may lead.';
const CRASH = 'If it crashes, writes may be lost.';

describe('the limits of another system', () => {
  let lines: string[];
  let cluster: ClusterTestingModule;

  beforeEach(() => void (lines = []));
  afterEach(() => cluster.close());

  it('appear when they are found, with one line in the log', async () => {
    const server = Object.assign(new MemoryLeaseServer(), {
      guarantee: 'engine' as 'engine' | 'best-effort',
      limits: [] as readonly string[],
    });
    const store = Object.assign(new MemoryStoreEngine(), {
      guarantee: 'best-effort',
      limits: [CRASH],
    } as const);
    const record = (line: unknown): void => void lines.push(String(line));
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node] }),
      nodes: 1,
      logger: { log: record, warn: record, error: record },
      options: { leadership: { provider: registerLease('memory-lease', () => server) }, store },
    });
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('no node has started');
    const { leadership } = node;
    await cluster.eventually('a node leads', () => leadership.isLeader(), 10_000);
    expect([leadership.guarantee, leadership.limits]).toEqual(['engine', []]);
    expect(node.store.status).toMatchObject({ guarantee: 'best-effort', limits: [CRASH] });

    leadership.election('billing');
    Object.assign(server, { guarantee: 'best-effort', limits: [FAIL_OVER] });
    const limits = () => lines.filter((line) => line.includes('with a limit'));
    await cluster.eventually('it is logged', () => limits().length === 2, 10_000);
    expect([leadership.guarantee, leadership.limits]).toEqual(['best-effort', [FAIL_OVER]]);
    await expect(node.get(ClusterLocks).acquire('a')).rejects.toMatchObject({
      code: 'CLUSTER_NO_GUARANTEE',
      message: expect.stringContaining(FAIL_OVER),
    });
    expect(limits().sort()).toEqual([
      `the guarantee of memory-lease is best-effort, with a limit: ${FAIL_OVER}`,
      `the guarantee of the store in memory is best-effort, with a limit: ${CRASH}`,
    ]);
  });

  it('contain the reason if the nodes do not know their number', async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node] }),
      nodes: 1,
      options: { size: undefined },
    });
    const [node] = cluster.nodes;
    expect(node?.leadership.limits).toEqual([expect.stringContaining('neither CLUSTER_SIZE nor the voters')]);
    expect(node?.store.status).toMatchObject({ guarantee: null, limits: [] });
  });
});
