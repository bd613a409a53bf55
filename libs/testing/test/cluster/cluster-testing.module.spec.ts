import { Injectable } from '@nestjs/common';
import { LeaderOnly, OnNodeDown, OnNodeUp, type NodeDownEvent, type NodeUpEvent } from '@nest-cluster/core';
import { ClusterTestingModule } from '../../src/cluster/index.js';

@Injectable()
class Job {
  readonly ran: number[] = [];
  readonly seen: string[] = [];

  @LeaderOnly({ otherwise: 'skip' })
  run(): void {
    this.ran.push(Date.now());
  }

  @OnNodeUp()
  up({ node }: NodeUpEvent): void {
    this.seen.push(`up ${node.name}`);
  }

  @OnNodeDown()
  down({ node, reason }: NodeDownEvent): void {
    this.seen.push(`${reason} ${node.name}`);
  }
}

describe('ClusterTestingModule', () => {
  let cluster: ClusterTestingModule;

  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node], providers: [Job] }),
    });
  });

  afterEach(() => cluster.close());

  it('runs leader-only work on exactly one of several nodes in one process (N3)', () => {
    for (const node of cluster.nodes) node.get(Job).run();
    expect(cluster.nodes.filter((node) => node.get(Job).ran.length > 0)).toEqual([cluster.leader]);
  });

  it('reports a stopped node as left, and as up when it is started again (M5)', async () => {
    const [first, second] = cluster.nodes.filter((node) => !node.isLeader);
    await second?.stop();
    await cluster.eventually('it has left', () => first?.get(Job).seen.at(-1) === `left ${second?.name}`);
    await second?.start();
    await cluster.settled();
    expect(first?.get(Job).seen.at(-1)).toBe(`up ${second?.name}`);
  });

  it('acknowledges the delete of a missing key while the clocks stand still (S1)', async () => {
    const [node] = cluster.nodes;
    await cluster.eventually('the store is ready', () => node?.store.ready === true);
    expect(await node?.store.delete('never')).toBe(false);
  });

  it('is yellow on both ends of a broken link, and green on the other nodes (M7)', async () => {
    const [first, second, third] = cluster.nodes;
    const states = () => cluster.nodes.map((node) => node.cluster.state).join();
    await cluster.eventually('all are green', () => states() === 'green,green,green');
    cluster.split([first?.name ?? ''], [second?.name ?? '']);
    await cluster.eventually('its ends say so', () => states() === 'yellow,yellow,green');
    await first?.store.set('key', 1);
    await cluster.eventually(
      'what one of them writes reaches the other',
      () => second?.store.peek('key') === 1,
    );
    expect(third?.seenUp).toHaveLength(3);
    cluster.heal();
    await cluster.eventually('all are green again', () => states() === 'green,green,green');
  });

  it('has one leader on the side with the quorum during a partition, and heals (L1, D2)', async () => {
    const lonely = cluster.leader?.name ?? '';
    const others = cluster.nodes.map(({ name }) => name).filter((name) => name !== lonely);
    cluster.split([lonely], others);
    await cluster.eventually('another leads', () => others.includes(cluster.leader?.name ?? ''));
    expect(cluster.node(lonely).isLeader).toBe(false);
    await cluster.eventually(
      'the isolated node sees no other',
      () => cluster.node(lonely).cluster.state === 'red',
    );
    cluster.heal();
    await cluster.settled();
    await cluster.eventually('all are green, their stores among them (M7)', () =>
      cluster.nodes.every(({ cluster: view }) => view.state === 'green'),
    );
  });
});
