/** Records of jobs and schedules in each real server (Q1). */
import {
  ClusterCron,
  ClusterCrons,
  OnClusterSchedule,
  OnStoreWritten,
  type ClusterTick,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { describeEngines } from './engines.js';

const TOO_LONG_FOR_A_KEY = 'z'.repeat(500);
const ticks: number[] = [];
const seats: unknown[] = [];
const events: object[] = [];

class Jobs {
  @ClusterCron('* * * * * *', { name: 'each', missed: 'each' })
  each({ scheduledAt }: ClusterTick): void {
    ticks.push(scheduledAt);
  }

  @ClusterCron('0 0 1 1 *', { name: 'paused' })
  paused(): void {}

  @ClusterCron('0 0 1 1 *', { name: TOO_LONG_FOR_A_KEY })
  long(): void {}

  @OnStoreWritten()
  written(event: object): void {
    events.push(event);
  }
}

class Seats {
  @OnClusterSchedule('seat')
  release({ data }: ClusterTick): void {
    seats.push(data);
  }
}

describeEngines((engine) => {
  const closing: (() => Promise<unknown>)[] = [];
  afterAll(async () => {
    for (const close of closing.reverse()) await close();
    ticks.length = seats.length = events.length = 0;
  });

  it('keeps ticks, pauses and schedules across clear() and a stop of all nodes', async () => {
    const server = await engine.start();
    closing.push(() => server.close());
    let hasRestarted = false;
    const cluster = await ClusterTestingModule.start({
      nodes: ['a'],
      options: { store: engine.optionsAt([server.port]).store },
      module: (node) => ({ imports: [node], providers: hasRestarted ? [Jobs, Seats] : [Jobs] }),
    });
    closing.push(() => cluster.close());
    const node = cluster.node('a');
    await until('a tick has run', () => ticks.length);
    await node.get(ClusterCrons).pause('paused');
    await node.get(ClusterCrons).pause(TOO_LONG_FOR_A_KEY);
    const at = Date.now() + 1_000;
    await node.get(ClusterCrons).schedule('seat', { name: '7', at, data: 'żółć' });
    expect([node.store.size, events]).toEqual([0, []]);
    await expect(node.store.delete('nest-cluster:reserved:cron:paused')).rejects.toMatchObject({
      code: 'CLUSTER_KEY_INVALID',
    });
    await node.store.clear();
    await node.stop();
    const end = Date.now() + 2_000;
    await until('ticks were due meanwhile', () => Date.now() > end);

    hasRestarted = true;
    await node.start();
    await until(
      'all have run',
      async () =>
        (ticks.at(-1) ?? 0) > end &&
        seats.length > 0 &&
        (await node.get(ClusterCrons).listSchedules()).length === 0,
    );
    expect(seats).toEqual(['żółć']);
    expect(ticks).toEqual(ticks.map((_, index) => (ticks[0] ?? 0) + index * 1_000));
    expect(node.get(ClusterCrons).list()[1]).toMatchObject({ name: 'paused', isPaused: true });
    await until('the long name is restored', () => node.get(ClusterCrons).list()[2]?.isPaused);
    expect([node.store.size, events]).toEqual([0, []]);
  });
});
