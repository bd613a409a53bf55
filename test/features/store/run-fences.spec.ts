/** The fences of runs and of calls of `ClusterCrons`, and the ends of fences (X8). */
import { Injectable, type Provider } from '@nestjs/common';
import {
  ClusterCron,
  ClusterCrons,
  ClusterLocks,
  LeaderOnly,
  OnClusterSchedule,
  OnLeadershipAcquired,
  Cluster,
  type ClusterTick,
} from '@nest-cluster/core';
import type { ClusterTestingOptions, TestNode } from '@nest-cluster/testing';
import { BACKENDS, stage } from '../leadership/leader-work.fixture.js';
import { checkRule, outcomeOf, replaceMethod } from './rules.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

type Act = (node: TestNode, tick: ClusterTick) => unknown;

let act: Act;

@Injectable()
class Work {
  constructor(private readonly cluster: Cluster) {}

  @OnClusterSchedule('led')
  led(tick: ClusterTick): unknown {
    return act(stage.cluster.node(this.cluster.self.name), tick);
  }

  @OnClusterSchedule('any', { runOn: 'any' })
  any(tick: ClusterTick): unknown {
    return this.led(tick);
  }

  @OnClusterSchedule('limited', { timeoutMs: 1_000, attempts: 2, backoffMs: 5_000 })
  limited(tick: ClusterTick): unknown {
    return this.led(tick);
  }

  @ClusterCron('0 0 29 2 *', { name: 'job' })
  job(tick: ClusterTick): unknown {
    return this.led(tick);
  }

  @LeaderOnly()
  async lead(work: () => unknown): Promise<unknown> {
    return work();
  }
}

const after = <Result>(ms: number, work: () => Result) => stage.sleep(ms).then(work);
const write = ({ store }: TestNode) => outcomeOf(store.set('key', 'late'));

async function cutOffFor(ms: number, node: TestNode): Promise<void> {
  stage.cutOff(node);
  await stage.cluster.advance(ms);
  stage.cluster.heal();
}

describe.each(BACKENDS)('X8 on the %s', (backend) => {
  const start = (options: Partial<ClusterTestingOptions> = {}, providers: Provider[] = [Work]) =>
    stage.start(providers, { backend, ...options });

  /** Begins a run whose first attempt does this, and whose later ones end at once. */
  async function beginRun(method: string, first: (node: TestNode) => Promise<unknown>) {
    const { cluster } = stage;
    const begun: { node: TestNode; outcome: Promise<unknown> }[] = [];
    act = (node, { attempt }) => {
      const outcome = attempt === 1 ? first(node) : undefined;
      if (outcome) begun.push({ node, outcome });
      return outcome;
    };
    const crons = cluster.nodes[0]!.get(ClusterCrons);
    await cluster.finish(
      method === 'job' ? crons.run('job') : crons.schedule(method, { name: 'one', delay: 0 }),
    );
    await cluster.eventually('the run has begun', () => begun.length > 0);
    return begun[0]!;
  }

  for (const method of ['led', 'any', 'job'])
    checkRule(
      `a run of ${method} cannot write after its successor has finished`,
      async () => {
        const cluster = await start();
        const writeAll = ({ store }: TestNode) =>
          Promise.all(
            [store.set('key', 1), store.update('key', () => 1), store.delete('key'), store.clear()].map(
              outcomeOf,
            ),
          );
        const { node, outcome } = await beginRun(method, (own) => after(105_000, () => writeAll(own)));
        await cutOffFor(95_000, node);
        expect(await cluster.finish(outcome)).toEqual(Array(4).fill('CLUSTER_STOPPED'));
      },
      method === 'any'
        ? { 'runs are not fenced': replaceMethod('RunFences', 'createFence', () => ({ check: undefined })) }
        : {},
    );

  it.each(['led', 'any', 'job'])(
    'a run of %s writes after a pause in which no other attempt has begun',
    async (method) => {
      const cluster = await start({ nodes: 1 });
      const { outcome } = await beginRun(method, (node) => after(2_000, () => write(node)));
      await cluster.skip(20_000);
      expect(await cluster.finish(outcome)).toBe('done');
    },
  );

  it('a run writes after its timeout, until its retry has begun', async () => {
    const cluster = await start({ nodes: 1 });
    const { outcome } = await beginRun('limited', async (node) => [
      await after(2_500, () => write(node)),
      await after(20_000, () => write(node)),
    ]);
    expect(await cluster.finish(outcome)).toEqual(['done', 'CLUSTER_STOPPED']);
  });

  it('a former holder may make a schedule, but not cancel, replace or pause one', async () => {
    const cluster = await start({ nodes: 1 });
    const node = cluster.leader!;
    const crons = node.get(ClusterCrons);
    const plan = (name: string) => ({ name, delay: 3_600_000 });
    await cluster.finish(crons.schedule('led', plan('kept')));
    const calls = {
      CLUSTER_LOCK_LOST: [
        () => crons.cancel('led', 'kept'),
        () => crons.cancelAll('led'),
        () => crons.schedule('led', plan('kept')),
        () => crons.scheduleMany('led', [plan('kept')]),
        () => crons.pause('led', 'kept'),
        () => crons.pause('job'),
        () => crons.pauseHandler('led'),
      ],
      done: [
        () => crons.schedule('led', plan('new')),
        () => crons.scheduleMany('led', [plan('newer')]),
        () => crons.schedule('led', plan('kept'), { if: 'absent' }),
        () => crons.cancel('led', 'absent'),
      ],
    };
    const callAll = async (): Promise<void> => {
      for (const [expected, all] of Object.entries(calls))
        for (const call of all)
          expect([String(call), await outcomeOf(call())]).toEqual([String(call), expected]);
    };
    await cluster.finish(
      node.get(ClusterLocks).run('seat', () => after(2_000, callAll), { holdMaxMs: 1_000 }),
    );
    const left = await cluster.finish(crons.listSchedules());
    expect(left.map(({ name, state }) => `${name} ${state}`)).toEqual([
      'kept scheduled',
      'new scheduled',
      'newer scheduled',
    ]);
  });

  /** The first leader's handler waits for a minute, in which `disturb` ends its term and lets its node lead again. */
  async function outliveTerm(nodes: number, disturb: (node: TestNode) => Promise<void>): Promise<unknown> {
    let outcomes: unknown[] | undefined;
    let hasBegun = false;
    @Injectable()
    class Poller {
      constructor(private readonly cluster: Cluster) {}

      @OnLeadershipAcquired()
      async poll(): Promise<void> {
        if (hasBegun) return;
        hasBegun = true;
        await stage.sleep(90_000);
        const node = stage.cluster.node(this.cluster.self.name);
        // Neither a nested call nor the token is an answer of isLeader().
        await node.get(Work).lead(() => node.leadership.token);
        outcomes = [await write(node), node.leadership.isLeader(), await write(node)];
      }
    }
    const cluster = await start({ nodes }, [Work, Poller]);
    await disturb(cluster.leader!);
    await cluster.eventually('the work has ended', () => outcomes, 120_000);
    return outcomes;
  }

  it('leader work writes again in the next term of its node, if nobody has led in between', async () => {
    expect(await outliveTerm(1, () => stage.cluster.skip(20_000))).toEqual(['done', true, 'done']);
  });

  checkRule(
    'after a leader that its node has never seen, it writes again only once it has asked isLeader()',
    async () => {
      const disturb = async (node: TestNode): Promise<void> => {
        const others = stage.followers;
        stage.cutOff(node);
        await stage.cluster.eventually('another node leads', () => others.some(({ isLeader }) => isLeader));
        for (const other of others) unwrapLeadership(other.leadership).standBack(true);
        await stage.cluster.advance(5_000);
        stage.cluster.heal();
      };
      expect(await outliveTerm(3, disturb)).toEqual(['CLUSTER_NOT_LEADER', true, 'done']);
    },
    {
      'any later term counts': replaceMethod('TermKeeper', 'acquired', (acquire, [provider, token]) =>
        acquire(Object.assign(provider as object, { followsItself: () => true }), token),
      ),
    },
  );

  it('what a failed call has left behind is refused for one minute', async () => {
    const cluster = await start({ nodes: 1 });
    const node = cluster.leader!;
    let left: Promise<unknown>[] = [];
    const fail = (): Promise<unknown> => {
      left = [55_000, 65_000].map((ms) => after(ms, () => write(node)));
      return after(2_000, () => Promise.reject(new Error('broken off')));
    };
    await cluster.finish(outcomeOf(node.get(ClusterLocks).run('import', fail, { holdMaxMs: 1_000 })));
    expect(await cluster.finish(Promise.all(left))).toEqual(['CLUSTER_LOCK_LOST', 'done']);
  });
});
