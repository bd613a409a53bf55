/** Whole applications with disks in memory, in virtual time. */
import { Registry } from 'prom-client';
import { HealthIndicatorService } from '@nestjs/terminus';
import type { ClusterOptions } from '@nest-cluster/core';
import { resolveOptions } from '@nest-cluster/core/internal';
import { disk } from '@nest-cluster/disk';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';

describe.each([1, 3])('%i nodes', (nodes) => {
  let cluster: ClusterTestingModule;
  const values = (...keys: string[]) => cluster.nodes.map(({ store }) => keys.map((key) => store.peek(key)));
  const everywhere = (...expected: unknown[]) => cluster.nodes.map(() => expected);
  const green = () =>
    cluster.eventually('all are green', () => cluster.nodes.every((node) => node.cluster.state === 'green'));

  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      nodes,
      seed: 1,
      disks: true,
      module: (node) => {
        const registry = new Registry();
        return {
          imports: [node, ClusterMetricsModule.forRoot({ registry })],
          providers: [
            HealthIndicatorService,
            ClusterHealthIndicator,
            { provide: Registry, useValue: registry },
          ],
        };
      },
    });
    const { store } = cluster.node('node-1');
    await cluster.finish(Promise.all([store.set('plain', 1), store.set('decided', 2, { if: 'absent' })]));
  });
  afterEach(() => cluster.close());

  it('a restart keeps the data, also writes that were not awaited', async () => {
    void cluster
      .node('node-1')
      .store.set('last', 3)
      .catch(() => undefined);
    await cluster.restart();
    expect(values('plain', 'decided', 'last')).toEqual(everywhere(1, 2, 3));
  });

  it.each([undefined, new Error('no room')])(
    'a new incarnation keeps the data; failure of the disk: %s',
    async (failure) => {
      const node = cluster.node('node-1');
      node.disk.failure = failure;
      await cluster.finish(Promise.allSettled([node.store.set('other', 0)]));
      await cluster.finish(node.cluster.leave());
      await cluster.finish(Promise.all([node.cluster.rejoin(), node.cluster.rejoin()]));
      node.disk.failure = undefined;
      await green();
      await cluster.finish(node.store.set('later', 3));
      await cluster.restart();
      expect(values('plain', 'decided', 'later')).toEqual(everywhere(1, 2, 3));
    },
  );

  it('R6: its files count as current only while the disk works, and the node is a member', async () => {
    const node = cluster.node('node-1');
    const announceReady = jest.fn();
    Object.assign(node.disk, { announceReady, failure: new Error('no room') });
    await cluster.finish(Promise.allSettled([node.store.set('other', 0)]));
    expect(announceReady).toHaveBeenLastCalledWith(false);
    node.disk.failure = undefined;
    await green();
    expect(announceReady).toHaveBeenLastCalledWith(true);
    await cluster.finish(node.cluster.leave());
    expect(announceReady).toHaveBeenLastCalledWith(false);
  });

  it('R6: warns while it cannot load the files of an ended process, and tries again', async () => {
    const node = cluster.node('node-1');
    const codes = () => node.cluster.warnings.map(({ code }) => code);
    let later = 'held';
    Object.assign(node.disk, { laterData: (done: (later: string) => void) => done(later) });
    await cluster.close();
    await node.start();
    await cluster.advance(40_000);
    expect([node.store.ready, node.isLeader]).toEqual([false, false]);
    const ready = node.store.whenReady();
    later = 'free';
    Object.assign(node.disk, { isDamaged: true, failure: new Error('no room') });
    await cluster.eventually('it warns', () => codes().includes('CLUSTER_DISK_FAILED'));
    later = 'none';
    Object.assign(node.disk, { isDamaged: false, failure: undefined });
    for (const each of cluster.nodes) await each.start();
    await cluster.finish(ready);
    await green();
    expect(values('plain')).toEqual(everywhere(1));
    expect(codes()).not.toContain('CLUSTER_DISK_FAILED');
  });

  it('R5: a failed disk shows in health and metrics until it works again', async () => {
    const node = cluster.node('node-1');
    const shown = async () => [
      (await cluster.finish(node.get(ClusterHealthIndicator).isHealthy('it'))).it,
      /^cluster_disk_failed (\d)/m.exec(await cluster.finish(node.get(Registry).metrics()))?.[1],
    ];
    node.disk.failure = new Error('no room');
    await cluster.finish(Promise.allSettled([node.store.set('other', 0)]));
    await cluster.advance(60_000);
    await expect(cluster.finish(node.store.set('plain', 0))).rejects.toMatchObject({
      code: 'CLUSTER_DISK_FAILED',
    });
    expect(await shown()).toMatchObject([
      { status: 'degraded', message: expect.stringContaining('no room') },
      '1',
    ]);
    expect((await cluster.finish(node.get(ClusterHealthIndicator).isReady('it'))).it.status).toBe('up');
    node.disk.failure = undefined;
    await green();
    expect(await shown()).toMatchObject([{ status: 'up' }, '0']);
    await cluster.restart();
    expect(values('plain', 'decided')).toEqual(everywhere(1, 2));
  });
});

describe('the option', () => {
  const env = { CLUSTER_STORE_DIRECTORY: '/data' };

  it.each([
    [{ engine: { name: 'redis', connectStore: () => undefined } }, 'choose a disk or an engine'],
    [{ disk: '/data' }, "must be the result of disk({ directory: '/data' })"],
  ])('refuses %j', (store, message) => {
    expect(() => resolveOptions({ store } as unknown as ClusterOptions, env)).toThrow(message);
  });

  it('names the variable for an abbreviation', () => {
    expect(resolveOptions({}, { CLUSTER_STORE_DIR: '/data' }).notes.join()).toContain(
      'CLUSTER_STORE_DIRECTORY?',
    );
  });

  it.each<ClusterOptions>([{ role: 'observer' }, { store: { disk: disk({ directory: '/other' }) } }])(
    'says that the variable has no effect with %j',
    (options) => expect(resolveOptions(options, env).notes.join()).toMatch(/DIRECTORY\)? has no effect/),
  );
});
