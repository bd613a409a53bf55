/** What the third node of a mesh gets while the leader holds back the changes of a burst of lock calls (K9). */
import { ClusterLocks } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
let caller: ClusterLocks;
let third: ClusterLocks;

beforeEach(async () => {
  cluster = await ClusterTestingModule.start({ time: 'virtual', module: (node) => ({ imports: [node] }) });
  const followers = cluster.nodes.filter(({ isLeader }) => !isLeader);
  [caller, third] = followers.map((node) => node.get(ClusterLocks)) as [ClusterLocks, ClusterLocks];
});
afterEach(() => cluster.close());

async function burst(): Promise<void> {
  for (let count = 0; count < 3; count++) await caller.run('other', () => undefined);
}

it.each([2, 3, 5])(
  'X3, Z6: calls that try once get all %i permits right after a release',
  async (permits) => {
    const lock = await cluster.finish(caller.acquire('pdf'));
    await cluster.advance(100);
    const tries = async (): Promise<unknown[]> => {
      await burst();
      await lock?.release();
      expect(third.list().map(({ key }) => key)).toContain('pdf');
      const calls = Array.from({ length: permits }, () => third.acquire('pdf', { permits, waitMs: 0 }));
      return (await Promise.all(calls)).map((permit) => permit?.slot);
    };
    expect(new Set(await cluster.finish(tries()))).toEqual(new Set(Array(permits).keys()));
  },
);
