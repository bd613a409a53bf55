/** Elections by name with `kubernetesLease()`: each has a Lease of its own (L1, L3). */
import type { ClusterLeadership } from '@nest-cluster/core';
import { kubernetesLease } from '@nest-cluster/kubernetes';
import { ClusterTestingModule, eventually, type TestNode } from '@nest-cluster/testing';
import { fakeApiServer, type FakeApiServer } from './api-server.js';
import { leases } from './objects.js';

const TOKEN_ANNOTATION = 'nest-cluster/fencing-token';

const NAMES = ['billing', 'reports', 'mails'];
const LEASES = ['shop', ...NAMES.map((name) => `shop.${name}`)];
/** Longer than a lease. */
const PATIENCE_MS = 30_000;

let server: FakeApiServer;
let cluster: ClusterTestingModule;

beforeEach(async () => {
  server = await fakeApiServer();
  // Released, so the first leaders need not wait for a lease.
  const annotations = { [TOKEN_ANNOTATION]: '1', 'nest-cluster/released-token': '1' };
  for (const name of LEASES)
    server.fake.store.create(leases('shop'), { metadata: { name, annotations }, spec: {} });
  const leadership = {
    // Read for each node, so each has a provider of its own.
    get provider() {
      return kubernetesLease({ name: 'shop', leaseSeconds: 10, kubeConfig: server.kubeConfig });
    },
  };
  cluster = await ClusterTestingModule.start({
    module: (node) => ({ imports: [node] }),
    options: { leadership },
  });
});

afterEach(async () => {
  await cluster.close();
  await server.close();
});

const leaderOf = async (name: string, but?: TestNode): Promise<TestNode> => {
  const nodes = cluster.nodes.filter((node) => node.isRunning && node !== but);
  const elections = new Map(nodes.map((node) => [node, node.leadership.election(name)]));
  await eventually(
    `${name} has a leader`,
    () => [...elections.values()].some((each) => each.isLeader()),
    PATIENCE_MS,
  );
  const leaders = nodes.filter((node) => elections.get(node)?.isLeader());
  expect(leaders).toHaveLength(1);
  return leaders[0] as TestNode;
};

/** Each Lease and its holder. */
const holders = (): string[] =>
  server.fake.store.list(leases('shop')).map(({ metadata, spec }) => {
    const { holderIdentity } = spec as { readonly holderIdentity: string };
    return `${metadata.name} ${holderIdentity.split('_')[0]}`;
  });

it('the leader of each election holds its Lease, and another node takes it when this one stops', async () => {
  const leaders = await Promise.all(NAMES.map((name) => leaderOf(name)));
  const names = [cluster.leader?.name, ...leaders.map(({ name }) => name)];
  expect(holders().sort()).toEqual(LEASES.map((lease, index) => `${lease} ${names[index]}`).sort());
  const [leader] = leaders as [TestNode];
  const leadership: ClusterLeadership = leader.leadership;
  const { token, guarantee } = leadership.election('billing');
  expect(guarantee).toBe('engine');
  expect(leadership.elections()).toContainEqual({
    name: 'billing',
    leader: expect.objectContaining({ name: leader.name, token }) as unknown,
    isLeader: true,
  });
  await leader.stop();
  const next = await leaderOf('billing', leader);
  expect(next.leadership.election('billing').token).toBeGreaterThan(token);
});
