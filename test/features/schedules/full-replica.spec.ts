import { OnClusterSchedule } from '@nest-cluster/core';
import { JobStage } from '../jobs/jobs.fixture.js';

let stage: JobStage;
afterEach(() => stage.cluster.close());

describe.each([{}, { schedules: 'indexed' }] as const)(
  'a replica without a free place, with %j',
  (options) => {
    it.each([
      { fullMs: 100_000, fromMs: 100_000, toMs: 103_000 },
      { fullMs: 50_000, fromMs: 70_000, toMs: 90_000 },
    ])(
      'counts its $fullMs ms of work as a wait for a blocked node (C10)',
      async ({ fullMs, fromMs, toMs }) => {
        stage = new JobStage({ backend: 'engine' });
        stage.nodes = ['shop@a', 'shop@b'];
        const finishes = new Map<string, () => void>();
        stage.work = ({ attempt, node }) =>
          attempt === 1 && new Promise<void>((resolve) => finishes.set(node, resolve));
        await stage.start(() => [[OnClusterSchedule('render', { runOn: 'any', concurrency: 1 })]], options);
        for (const name of ['one', 'two'])
          await stage.call((crons) => crons.schedule('render', { name, delay: 0 }));
        await stage.until(() => finishes.size === 2);
        const { cluster } = stage;
        const { engine, now } = cluster;
        const blocked = engine.connections[1];
        engine.fault = (_request, connection) => (connection === blocked ? { delayMs: 600_000 } : undefined);
        await cluster.advance(fullMs);
        finishes.get('shop@a')!();
        await cluster.advance(80_000);
        engine.fault = undefined;
        finishes.get('shop@b')!();
        expect(stage.ticks.slice(2)).toMatchObject([{ node: 'shop@a', attempt: 2 }]);
        expect(stage.ticks[2]!.at - now).toBeGreaterThanOrEqual(fromMs);
        expect(stage.ticks[2]!.at - now).toBeLessThanOrEqual(toMs);
      },
    );
  },
);
