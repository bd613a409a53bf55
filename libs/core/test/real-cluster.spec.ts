/** Complete applications with the real control plane on loopback. */
import { createServer, type AddressInfo, type Server } from 'node:net';
import { Injectable, Logger, Module, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Board } from '../src/module/board.fixture.js';
import { NodeDownEvent, NodeUpEvent } from '../src/node/events/cluster-event.js';
import { LeadershipAcquiredEvent } from '../src/leadership/leadership-event.js';
import { ClusterLeadership } from '../src/leadership/cluster-leadership.js';
import type { ClusterOptions } from '../src/options/cluster-options.js';
import { Cluster } from '../src/membership/cluster.js';
import { ClusterBus } from '../src/messages/cluster-bus.js';
import { ClusterMessage } from '../src/messages/cluster-message.js';
import { OnClusterMessage } from '../src/messages/message.decorators.js';
import { ClusterModule } from '../src/module/cluster.module.js';
import { OnLeadershipAcquired, OnNodeDown, OnNodeUp } from '../src/node/events/handler.decorators.js';
import { LeaderOnly } from '../src/leadership/leader-only.decorator.js';
import { ClusterStore } from '../src/store/cluster-store.js';
import { watchResources } from '../src/support/open-resources.fixture.js';
import { until } from '../src/support/until.fixture.js';

const open = watchResources();

/** Simulates containers that share a host name: each process has id 1. */
jest.mock('../src/options/node-address.js', () => ({
  ...jest.requireActual<object>('../src/options/node-address.js'),
  defaultNodeName: () => 'shop@host',
}));

const running: INestApplicationContext[] = [];

@Injectable()
class Diary {
  @OnClusterMessage('sum')
  sum({ body }: ClusterMessage<readonly number[]>): number {
    return body.reduce((sum, number) => sum + number, 0);
  }

  readonly received: string[] = [];
  tokens: number[] = [];

  @OnNodeUp()
  up({ node }: NodeUpEvent): void {
    this.received.push(`up ${node.name}`);
  }

  @OnNodeDown()
  down({ node, reason }: NodeDownEvent): void {
    this.received.push(`${reason} ${node.name}`);
  }

  @OnLeadershipAcquired()
  leading({ token }: LeadershipAcquiredEvent): void {
    this.tokens.push(token);
  }

  @LeaderOnly({ otherwise: 'skip' })
  work(): string {
    return 'done';
  }
}

async function start(
  name: string,
  board: Set<string>,
  options: ClusterOptions = {},
): Promise<INestApplicationContext> {
  @Module({
    imports: [
      ClusterModule.forRoot(new Board(board), {
        name,
        thread: 'main',
        size: 3,
        secret: 'of the test',
        bind: '127.0.0.1',
        ...options,
      }),
    ],
    providers: [Diary],
  })
  class App {}
  const app = await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
  running.push(app);
  return app;
}

jest.setTimeout(60_000);
beforeAll(() => Logger.overrideLogger(false));
afterEach(() => Promise.all(running.splice(0).map((app) => app.close())));

describe('several applications', () => {
  it('form a cluster, elect one leader, hand over, and leave cleanly', async () => {
    const board = new Set<string>();
    const apps = await Promise.all(['a', 'b', 'c'].map((name) => start(name, board)));
    const isLeader = (app: INestApplicationContext) => app.get(ClusterLeadership).isLeader();
    await until(() => apps.every((app) => app.get(Cluster).state === 'green'), 'all are green');
    await until(() => apps.filter(isLeader).length === 1, 'one leader');
    await until(
      () => new Set(apps.map((app) => app.get(Cluster).leader?.name)).size === 1,
      'all know the leader',
    );
    const leader = apps.find(isLeader);
    if (leader === undefined) throw new Error('there is no leader');
    const others = apps.filter((app) => app !== leader);
    expect(leader.get(ClusterLeadership).guarantee).toBe('quorum');
    expect(leader.get(Diary).work()).toBe('done');
    expect(others.map((app) => app.get(Diary).work())).toEqual([undefined, undefined]);
    expect(leader.get(Diary).received.sort()).toEqual(
      ['a', 'b', 'c'].filter((name) => name !== leader.get(Cluster).self.name).map((name) => `up ${name}`),
    );

    const { name } = leader.get(Cluster).self;
    const firstToken = leader.get(ClusterLeadership).token;
    await leader.close();
    await until(() => others.some(isLeader), 'the next leader');
    const next = others.find(isLeader);
    expect(next?.get(ClusterLeadership).token).toBeGreaterThan(firstToken);
    await until(
      () => others.every((app) => app.get(Diary).received.includes(`left ${name}`)),
      'all have seen it leave',
    );
  });

  it('request the state of each other', async () => {
    const board = new Set<string>();
    const [one, two] = await Promise.all([
      start('one', board, { size: 2 }),
      start('two', board, { size: 2 }),
    ]);
    await until(() => one.get(Cluster).state === 'green' && two.get(Cluster).state === 'green', 'green');
    await expect(one.get(ClusterBus).request('two', 'sum', [1, 2, 3])).resolves.toBe(6);
  });

  it.each([
    ['control', { thread: 'main' }, 'port', 'CLUSTER_PORT'],
    ['control', { thread: 'worker' }, 'port', 'CLUSTER_PORT'],
    ['data', {}, 'dataPort', 'CLUSTER_DATA_PORT'],
  ] as const)(
    'do not start if the %s port is in use (%j), and release everything',
    async (plane, options, option, variable) => {
      const squatter: Server = createServer();
      await new Promise<void>((resolve) => squatter.listen(0, '127.0.0.1', resolve));
      const { port } = squatter.address() as AddressInfo;
      await expect(start('late', new Set(), { ...options, [option]: port })).rejects.toMatchObject({
        code: 'CLUSTER_BIND_FAILED',
        message: expect.stringContaining(
          `${plane} port (${variable}): cannot listen on 127.0.0.1:${port}: the port is in use`,
        ) as string,
      });
      await new Promise((resolve) => squatter.close(resolve));
    },
  );

  it('T1: get unique generated names, even in containers with the same host name', async () => {
    const board = new Set<string>();
    const named = { name: undefined, size: 2 };
    const apps = [await start('', board, named), await start('', board, named)];
    await until(() => apps.every((app) => app.get(Cluster).state === 'green'), 'green');
    const names = apps.map((app) => app.get(Cluster).self.name);
    expect(names.sort()).toEqual([expect.stringMatching(/^shop-\d{8}@host$/), 'shop@host']);
  });

  it('S7, T1: reject a node whose configured name is taken; it is not a member and has no store', async () => {
    const board = new Set<string>();
    const first = await start('same', board, { size: undefined });
    await first.get(ClusterStore).whenReady();
    await first.get(ClusterStore).set('k', 'precious');
    const second = await start('same', board, { size: undefined });
    const isWarned = () => second.get(Cluster).warnings.some(({ code }) => code === 'CLUSTER_NAME_TAKEN');
    await until(isWarned, 'it is refused');
    expect(second.get(Cluster).isMember).toBe(false);
    await expect(second.get(ClusterStore).whenReady(8_000)).rejects.toMatchObject({
      code: 'CLUSTER_STORE_NOT_READY',
    });
    await first.close();
    await until(() => second.get(Cluster).isMember, 'its name is free', 30_000);
    await second.get(ClusterStore).whenReady();
  });

  it('N8: admit an observer that reads everything, and neither count it nor wait for it', async () => {
    const board = new Set<string>();
    const members = await Promise.all(['a', 'b'].map((name) => start(name, board, { size: 2 })));
    const observer = await start('watcher', board, { size: 2, role: 'observer' });
    const apps = [...members, observer];
    await until(() => apps.every((app) => app.get(Cluster).state === 'green'), 'green');
    await until(() => observer.get(ClusterStore).ready, 'the observer has the store');
    await members[0]?.get(ClusterStore).set('k', 'v', { ack: 'all' });
    await until(() => observer.get(ClusterStore).has('k'), 'it receives a write');
    await until(() => observer.get(Cluster).leader !== null, 'it knows the leader');
    const { size, leader, nodes } = observer.get(Cluster);
    expect(size).toEqual({ expected: 2, current: 2 });
    expect(['a', 'b']).toContain(leader?.name);
    expect(nodes.map(({ name, role }) => [name, role])).toEqual([
      ['a', 'member'],
      ['b', 'member'],
      ['watcher', 'observer'],
    ]);
    await expect(observer.get(ClusterStore).set('k', 'w')).rejects.toMatchObject({
      code: 'CLUSTER_OBSERVER',
    });
    await members[0]?.close();
    await until(() => observer.get(Cluster).state === 'red', 'no quorum');
    expect(observer.get(ClusterLeadership).isLeader()).toBe(false);
    await observer.close();
    expect(members[1]?.get(Cluster).size).toEqual({ expected: 2, current: 1 });
  });

  it('N2: release all resources', async () => {
    await until(() => open.countSockets() === 0, 'other tests have released theirs');
    const app = await start('alone', new Set(), { size: 1 });
    await until(() => app.get(ClusterLeadership).isLeader(), 'it leads');
    expect(open.countSockets()).toBeGreaterThan(0);
    await app.close();
    await until(() => open.countSockets() === 0, 'all resources are released');
  });
});
