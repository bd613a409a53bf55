/** Releases from 0.2.0 on speak the protocol of this one. Some of them reveal their age by what they announce. */
import { JobStatus } from '@nest-cluster/core/internal';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

const announceJobs = (value: unknown) => (node: TestNode) =>
  node.get(JobStatus)['placement']['space'].write('', value);
const announceIndex = (node: TestNode) =>
  node.get(JobStatus)['records'].index['rollout']['space'].write('', true);

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

it.each([
  ['mesh', '0.2.0', announceJobs(true)],
  ['engine', '0.3.0', announceJobs(3)],
  ['engine', '0.6.0 with indexed schedules', announceIndex],
] as const)(
  'a node on the %s names the release to go through while one of %s is up',
  async (backend, _, announce) => {
    cluster = await ClusterTestingModule.start({
      nodes: 3,
      backend,
      time: 'virtual',
      module: (node) => ({ imports: [node] }),
    });
    const [current, old] = [cluster.node('node-1'), cluster.node('node-2')];
    const listMessages = (): string[] =>
      current.cluster.warnings
        .filter(({ code }) => code === 'CLUSTER_OTHER_VERSION')
        .map(({ message }) => message);
    await cluster.advance(5_000);
    expect(listMessages()).toEqual([]);
    announce(old);
    await cluster.eventually('it warns', () => listMessages().length > 0);
    expect(listMessages()).toEqual([
      expect.stringMatching(/^node-2.* too old.* to nest-cluster 0\.8\.0 first/),
    ]);
    await old.stop();
    await cluster.eventually('the warning has ended', () => listMessages().length === 0);
  },
);
