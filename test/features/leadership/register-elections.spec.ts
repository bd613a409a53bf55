import { registerLease, type LeaseServer } from '@nest-cluster/core';
import { ClusterTestingModule, MemoryLeaseServer, type TestNode } from '@nest-cluster/testing';

const NAMES = Array.from({ length: 12 }, (_, index) => `job-${index}`);

describe('elections by name on the registers of another system', () => {
  let cluster: ClusterTestingModule;
  let opened: number;
  let closed: number;

  const start = async (server: LeaseServer): Promise<void> => {
    [opened, closed] = [0, 0];
    const connect = (): LeaseServer => {
      opened++;
      const register = (election?: string) => server.register(election);
      return { leaseMs: server.leaseMs, guarantee: server.guarantee, register, close: () => void closed++ };
    };
    const leadership = {
      // Read for each node, so each has a provider of its own.
      get provider() {
        return registerLease('memory', connect);
      },
    };
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node] }),
      options: { leadership },
    });
  };
  const leaderOf = (name: string): TestNode | undefined =>
    cluster.nodes.find(({ leadership }) => leadership.election(name).isLeader());

  afterEach(() => cluster.close());

  it('are spread over the nodes, with one connection for each node', async () => {
    await start(new MemoryLeaseServer());
    for (const { leadership } of cluster.nodes) for (const name of NAMES) leadership.election(name);
    await cluster.eventually('all have a leader', () => NAMES.every(leaderOf), 10_000);
    expect(new Set(NAMES.map(leaderOf)).size).toBe(3);
    expect([opened, closed]).toEqual([3, 0]);
    await cluster.close();
    expect([opened, closed]).toEqual([3, 3]);
  });

  it('need no quorum, and also have a leader if the system gives no guarantee', async () => {
    const server = new MemoryLeaseServer();
    await start({ leaseMs: 1_000, guarantee: 'best-effort', register: (name) => server.register(name) });
    await cluster.eventually('it has a leader', () => leaderOf('billing') !== undefined, 10_000);
    const leader = leaderOf('billing');
    const other = cluster.nodes.find((node) => node !== leader);
    expect(other?.leadership.election('billing').guarantee).toBe('best-effort');
    await expect(other?.leadership.election('billing').runAsLeader(() => 1)).rejects.toMatchObject({
      code: 'CLUSTER_NOT_LEADER',
    });
  });
});
