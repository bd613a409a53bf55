import { Inject, Injectable } from '@nestjs/common';
import { Cron, Timeout } from '@nestjs/schedule';
import { ClusterKeyv } from '@nest-cluster/cache';
import {
  ClusterLocks,
  ClusterStore,
  LeaderOnly,
  OnElectionAcquired,
  OnElectionLost,
  OnLeadershipAcquired,
  OnLeadershipLost,
  WithLock,
} from '@nest-cluster/core';
import { ClusterLockStore } from '@nest-cluster/locks';
import type { TestNode } from '@nest-cluster/testing';
import { BACKENDS, stage } from '../leadership/leader-work.fixture.js';
import { checkRule, outcomeOf, replaceMethod } from './rules.fixture.js';

type Act = () => unknown;

@Injectable()
class Work {
  @WithLock('wallet')
  async locked(act: Act): Promise<unknown> {
    return act();
  }

  @LeaderOnly()
  async led(act: Act): Promise<unknown> {
    return act();
  }

  @LeaderOnly('books')
  async elected(act: Act): Promise<unknown> {
    return act();
  }
}

/** Each kind of write, on keys that exist. */
function writeAll(store: ClusterStore): Promise<unknown[]> {
  const writes = [
    store.set('key', 'late'),
    store.set('key', 'late', { ack: 'local' }),
    store.set('key', 'late', { keepTtl: true }),
    store.set('other', 'late', { if: 'absent' }),
    store.set('own', 'late', { lifetime: 'node' }),
    store.update('key', () => 'late'),
    store.delete('key'),
    store.clear(),
  ];
  return Promise.all(writes.map(outcomeOf));
}

/** The node loses its locks and its lead, and is connected again. */
async function interrupt(node: TestNode): Promise<void> {
  stage.cutOff(node);
  await stage.cluster.advance(25_000);
  stage.cluster.heal();
  await stage.cluster.advance(20_000);
}

const after = <Result>(ms: number, act: () => Result) => stage.sleep(ms).then(act);
const aborted = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener('abort', resolve));
const ignoreLocks = replaceMethod('LockClaim', 'checkHeld', () => undefined);
const ignoreTerms = replaceMethod('NodeLeadership', 'createFence', () => ({ check: undefined }));

describe.each(BACKENDS)('X8 on the %s', (backend) => {
  async function start(providers: Parameters<typeof stage.start>[0] = [Work]) {
    const cluster = await stage.start(providers, {
      time: 'virtual',
      backend,
      now: Date.UTC(2030, 0, 1, 0, 0, 5),
    });
    const node = cluster.leader as TestNode;
    return { cluster, node, store: node.store, other: stage.followers[0] as TestNode };
  }

  for (const [method, code, mutant] of [
    ['locked', 'CLUSTER_LOCK_LOST', ignoreLocks],
    ['led', 'CLUSTER_NOT_LEADER', ignoreTerms],
    ['elected', 'CLUSTER_NOT_LEADER', ignoreTerms],
  ] as const)
    checkRule(
      `${method}() cannot overwrite its successor`,
      async () => {
        const { cluster, node: leader } = await start();
        await cluster.advance(10_000);
        const isElected = ({ leadership }: TestNode) => leadership.election('books').isLeader();
        const node = method === 'elected' ? (cluster.nodes.find(isElected) as TestNode) : leader;
        const outcomes = node.get(Work)[method](() => after(60_000, () => writeAll(node.store)));
        await cluster.advance(100);
        await interrupt(node);
        await cluster.finish(node.store.set('key', 'successor'));
        expect(await cluster.finish(outcomes)).toEqual(Array(8).fill(code));
        expect([...node.store.entries()]).toEqual([['key', 'successor']]);
      },
      { 'it is not fenced': mutant },
    );

  it.each([
    ['locked', 'CLUSTER_LOCK_LOST'],
    ['led', 'CLUSTER_NOT_LEADER'],
  ] as const)(
    'fences the other branches of %s() after it has failed, but not its next call',
    async (method, code) => {
      const { cluster, node, store } = await start();
      const work = node.get(Work);
      const write = () => store.set('key', 1);
      const left: Promise<unknown>[] = [];
      const call = work[method](() => {
        left.push(
          after(70_000, write),
          after(80_000, () => work.locked(write)),
        );
        return Promise.all([after(60_000, write), ...left]);
      });
      const outcome = outcomeOf(call);
      await cluster.advance(100);
      await interrupt(node);
      expect(await cluster.finish(Promise.all([outcome, ...left.map(outcomeOf)]))).toEqual([
        code,
        code,
        'done',
      ]);
    },
  );

  it('fences nested work by each of its locks', async () => {
    const { cluster, node, store } = await start();
    const locks = node.get(ClusterLocks);
    const write = () => outcomeOf(store.set('key', 1));
    const limit = { holdMaxMs: 1_000 };
    const nested = locks.run('outer', () => locks.run('inner', () => after(2_000, write)), limit);
    expect(await cluster.finish(nested)).toBe('CLUSTER_LOCK_LOST');
  });

  it('fences no adapter, nothing that a finished call has left behind, and no work that has released its lock', async () => {
    const { cluster, node, store } = await start();
    const work = node.get(Work);
    const write = () => after(60_000, () => outcomeOf(store.set('key', 1)));
    const useAdapters = async () => {
      const [cache, foreign] = [new ClusterKeyv(store), new ClusterLockStore(store)];
      await cache.set('kept', 1);
      await cache.set('deleted', 1);
      await cache.delete('deleted');
      await foreign.acquire('import', 'me', 10_000);
      return [await cache.get('kept'), await cache.get('deleted'), await foreign.release('import', 'me')];
    };
    const left: Promise<unknown>[] = [];
    for (const method of ['locked', 'led'] as const)
      await cluster.finish(work[method](() => left.push(write())));
    left.push(node.get(ClusterLocks).run('early', (lock) => lock.release().then(write)));
    const adapters = work.locked(() => work.led(() => after(60_000, useAdapters)));
    await cluster.advance(100);
    await interrupt(node);
    expect(await cluster.finish(Promise.all(left))).toEqual(['done', 'done', 'done']);
    expect(await cluster.finish(adapters)).toEqual([1, undefined, true]);
  });

  it.each(['stop', 'stepDown'])('lets work save its state after %s()', async (end) => {
    const { cluster, node, store } = await start();
    const [work, locks] = [node.get(Work), node.get(ClusterLocks)];
    const save = (signal: AbortSignal) =>
      aborted(signal).then(() => after(2_000, () => outcomeOf(store.set('key', 1))));
    const saves = [work.led(() => save(node.leadership.signal))];
    if (end === 'stop') saves.push(work.locked(() => save(locks.signal)));
    await cluster.advance(100);
    if (end === 'stop') await cluster.finish(node.stop());
    else node.leadership.stepDown();
    expect(new Set(await cluster.finish(Promise.all(saves)))).toEqual(new Set(['done']));
  });

  it('gives code under @WithLock() the signal and the token of its lock', async () => {
    const { cluster, node } = await start();
    const locks = node.get(ClusterLocks);
    const read = () => [locks.signal.aborted, locks.token];
    const readings = node.get(Work).locked(async () => [await after(1_000, read), await after(60_000, read)]);
    await cluster.advance(2_000);
    const token = locks.list()[0]?.token;
    expect(read()).toEqual([true, 0]);
    await interrupt(node);
    expect(await cluster.finish(readings)).toEqual([
      [false, token],
      [true, token],
    ]);
  });

  describe.each([
    ['the cluster', OnLeadershipAcquired(), OnLeadershipLost()],
    ['an election', OnElectionAcquired('books'), OnElectionLost('books')],
  ])('the handlers of a term of %s', (_name, onAcquired, onLost) => {
    async function saveAfter(delayMs: number, end: (node: TestNode) => Promise<unknown>): Promise<unknown[]> {
      const outcomes: unknown[] = [];
      let leading: ClusterStore | undefined;
      @Injectable()
      class Poller {
        constructor(@Inject(ClusterStore) private readonly store: ClusterStore) {}

        @onAcquired
        async poll({ signal }: { signal: AbortSignal }): Promise<void> {
          leading = this.store;
          await aborted(signal);
          await this.save();
        }

        @onLost
        async save(): Promise<void> {
          await stage.sleep(delayMs);
          if (this.store === watched) outcomes.push(await outcomeOf(this.store.set('cursor', 1)));
        }
      }
      let watched: ClusterStore | undefined = undefined;
      const { cluster } = await start([Poller]);
      await cluster.advance(120_000);
      watched = leading;
      await end(cluster.nodes.find(({ store }) => store === watched) as TestNode);
      await cluster.eventually('both have saved', () => outcomes.length >= 2, 60_000);
      return outcomes.slice(0, 2);
    }

    it('save after a clean loss', async () => {
      expect(await saveAfter(2_000, (node) => stage.cluster.finish(node.stop()))).toEqual(['done', 'done']);
    });

    checkRule(
      'do not save after a failure',
      async () => expect(await saveAfter(50_000, interrupt)).toEqual(Array(2).fill('CLUSTER_NOT_LEADER')),
      { 'they are not fenced': ignoreTerms },
    );
  });

  checkRule(
    'a tick saves until the next one is due, but not through another leader-only method',
    async () => {
      const outcomes: unknown[] = [];
      @Injectable()
      class Report {
        constructor(
          @Inject(ClusterStore) private readonly store: ClusterStore,
          @Inject(Work) private readonly work: Work,
        ) {}

        @Cron('1-59/5 * * * *')
        @LeaderOnly()
        async build(): Promise<void> {
          if (stage.cluster.now > Date.UTC(2030, 0, 1, 0, 2)) return;
          const write = () => outcomeOf(this.store.set('report', 1));
          outcomes.push(await this.work.led(() => after(60_000, write)));
          outcomes.push(await after(230_000, write), await after(20_000, write));
        }
      }
      const { cluster, node } = await start([Work, Report]);
      await cluster.advance(Date.UTC(2030, 0, 1, 0, 1, 2) - cluster.now);
      await interrupt(node);
      await cluster.advance(300_000);
      expect(outcomes).toEqual(['CLUSTER_NOT_LEADER', 'done', 'CLUSTER_NOT_LEADER']);
    },
    {
      'a tick is fenced with its lease': replaceMethod('NodeLeadership', 'createFence', (create, [token]) =>
        create(token),
      ),
      'a tick is never fenced': replaceMethod('NodeLeadership', 'createFence', (create, [token, isNextDue]) =>
        create(token, isNextDue && (() => false)),
      ),
    },
  );

  it('a timeout that no other node runs saves after its term', async () => {
    let outcome: unknown;
    @Injectable()
    class WarmUp {
      constructor(@Inject(ClusterStore) private readonly store: ClusterStore) {}

      @Timeout('warm-up', 0)
      @LeaderOnly()
      async run(): Promise<void> {
        outcome = await after(60_000, () => outcomeOf(this.store.set('warm', 1)));
      }
    }
    const { cluster, node } = await start([WarmUp]);
    // The timer of Nest follows the real clock.
    await new Promise((resolve) => setTimeout(resolve, 1));
    await cluster.advance(1_000);
    await interrupt(node);
    await cluster.advance(30_000);
    expect(outcome).toBe('done');
  });
});

checkRule(
  'X8: a write that has waited for a quorum is checked again',
  async () => {
    const cluster = await stage.start([], {
      time: 'virtual',
      options: { store: { writeTimeoutMs: 120_000 } },
    });
    const node = stage.followers[0] as TestNode;
    const write = () => after(20_000, () => outcomeOf(node.store.set('key', 'late')));
    const outcome = node.get(ClusterLocks).run('wallet', write, { ttlMs: 30_000 });
    await cluster.advance(100);
    stage.cutOff(node);
    await cluster.advance(40_000);
    cluster.heal();
    expect(await cluster.finish(outcome)).toBe('CLUSTER_LOCK_LOST');
    expect(node.store.has('key')).toBe(false);
  },
  {
    'it leaves unchecked': replaceMethod('ReplicatedStore', 'write', (write, args) =>
      write(...args.slice(0, 4)),
    ),
  },
);
