/** The hold (R9), an import beside running jobs (R10), and the warning about the data of a mesh (R11). */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import {
  ClusterCron,
  ClusterCrons,
  ClusterEvents,
  ClusterLocks,
  LeaderOnly,
  OnClusterSchedule,
  OnCronMissed,
  OnElectionAcquired,
  OnLeadershipAcquired,
  OnLeadershipLost,
  type ClusterTick,
  type CronMissedEvent,
  type StoreImportResult,
} from '@nest-cluster/core';
import { disk } from '@nest-cluster/disk';
import { ClusterTestingModule, type NodesOptions, type TestNode } from '@nest-cluster/testing';
import { Inject } from '@nestjs/common';
import { sourceOf } from '../../support/backup-sample.js';

const TICK_MS = 5_000;
const EVERY_TICK = '*/5 * * * * *';
const SERIES = ['meter', 'anywhere', 'elected', 'poll/feed'];

let cluster: ClusterTestingModule;
let runs: { readonly id: string; readonly at: number }[];
let missed: CronMissedEvent[];
let runsAtStart: boolean;

const noteRun = (id: string, at = 0): void => void runs.push({ id, at });
const timesOf = (series: string): number[] => runs.filter(({ id }) => id === series).map(({ at }) => at);

class Work {
  constructor(@Inject(ClusterCrons) private readonly crons: ClusterCrons) {}

  async onApplicationBootstrap(): Promise<void> {
    await this.crons.schedule('poll', { name: 'feed', cron: EVERY_TICK });
    if (runsAtStart) await this.crons.run('meter');
  }

  @ClusterCron(EVERY_TICK, { name: 'meter', missed: 'each' })
  readMeter({ scheduledAt, isManual }: ClusterTick): void {
    noteRun(isManual ? 'manual' : 'meter', scheduledAt);
  }

  @ClusterCron(EVERY_TICK, { name: 'anywhere', missed: 'each', runOn: 'any' })
  runAnywhere({ scheduledAt }: ClusterTick): void {
    noteRun('anywhere', scheduledAt);
  }

  @ClusterCron(EVERY_TICK, { name: 'elected', missed: 'each' })
  @LeaderOnly('reports')
  runElected({ scheduledAt }: ClusterTick): void {
    noteRun('elected', scheduledAt);
  }

  @OnClusterSchedule('poll', { missed: 'each' })
  pollFeed({ scheduledAt }: ClusterTick): void {
    noteRun('poll/feed', scheduledAt);
  }

  @OnClusterSchedule('charge')
  chargeCard(): void {
    noteRun('charge');
  }

  @LeaderOnly()
  async closeBooks(): Promise<void> {
    noteRun('books');
  }

  @LeaderOnly({ forward: true })
  async bookSeat(): Promise<void> {
    noteRun('seat');
  }

  @OnLeadershipAcquired()
  @OnLeadershipLost()
  @OnElectionAcquired('reports')
  followTerm(): void {
    noteRun('term');
  }

  @OnCronMissed()
  noteMissed(event: CronMissedEvent): void {
    missed.push(event);
  }
}

const first = (): TestNode => cluster.node('a');
const crons = (): ClusterCrons => first().get(ClusterCrons);
const warningsOf = (code: string): string[] =>
  cluster.nodes.flatMap((node) =>
    node.cluster.warnings.flatMap((each) => (each.code === code ? each.message : [])),
  );

async function start(setup: NodesOptions): Promise<void> {
  cluster = await ClusterTestingModule.start({
    seed: 1,
    nodes: ['a', 'b', 'c'],
    module: (own) => ({ imports: [own], providers: [Work] }),
    ...setup,
  });
}

async function rollOut(holdsWork: boolean, nodes = cluster.nodes): Promise<void> {
  process.env['CLUSTER_HOLD_WORK'] = String(holdsWork);
  for (const node of nodes) {
    await node.stop();
    await node.start();
    await cluster.settled();
    await cluster.advance(3_000);
  }
}

async function exportAndStart(setup: NodesOptions): Promise<string> {
  const file = await cluster.finish(text(first().store.export()));
  await cluster.close();
  await start({ now: cluster.now + 60_000, seed: 2, ...setup });
  return file;
}

const importFile = (file: string, existing: 'keep' | 'replace' = 'replace'): Promise<StoreImportResult> =>
  cluster.finish(first().store.import(sourceOf(file), { existing }));

/** Each tick since the first run has run once, or was reported once. */
function expectAllTicks(): void {
  for (const series of SERIES) {
    const times = timesOf(series);
    const reported = missed.reduce((sum, event) => sum + (event.job === series ? event.missed : 0), 0);
    expect(Math.max(...times)).toBeGreaterThan(cluster.now - 2 * TICK_MS);
    expect({ series, distinct: new Set(times).size, all: times.length + reported }).toEqual({
      series,
      distinct: times.length,
      all: (Math.max(...times) - Math.min(...times)) / TICK_MS + 1,
    });
  }
}

beforeEach(() => void ([runs, missed, runsAtStart] = [[], [], false]));
afterEach(() => {
  delete process.env['CLUSTER_HOLD_WORK'];
  jest.restoreAllMocks();
  return cluster.close();
});

describe.each([
  ['mesh', 'engine'],
  ['engine', 'mesh'],
] as const)('the hold on the %s (R9)', (backend, other) => {
  it('starts nothing, says so, and owes the ticks of a job that has never run', async () => {
    process.env['CLUSTER_HOLD_WORK'] = 'true';
    runsAtStart = true;
    await start({ backend });
    const since = cluster.now;
    await cluster.finish(crons().schedule('charge', { name: 'now', at: since }));
    await cluster.finish(first().store.update('counter', () => 1));
    const refusal = { code: 'CLUSTER_NOT_LEADER', message: expect.stringContaining('CLUSTER_HOLD_WORK') };
    for (const node of cluster.nodes) {
      await expect(cluster.finish(node.get(Work).closeBooks())).rejects.toMatchObject(refusal);
      await expect(cluster.finish(node.leadership.runAsLeader(() => 1))).rejects.toMatchObject(refusal);
    }
    await expect(cluster.finish(first().get(Work).bookSeat())).rejects.toMatchObject(refusal);
    await cluster.advance(10_000);
    expect({ runs, missed, leader: cluster.leader?.name }).toEqual({ runs: [], missed: [] });
    for (const node of cluster.nodes)
      expect([
        node.cluster.state,
        node.cluster.warnings.filter(({ code }) => code !== 'CLUSTER_HOOKS_OFF'),
      ]).toMatchObject([
        'green',
        [{ code: 'CLUSTER_WORK_HELD', message: expect.stringMatching(/^all nodes hold their work/) }],
      ]);

    runsAtStart = false;
    await rollOut(false, cluster.nodes.filter(({ name }) => name !== first().seenLeader).slice(0, 1));
    await cluster.advance(10_000);
    expect(warningsOf('CLUSTER_WORK_HELD')).toEqual(
      Array(3).fill(expect.stringContaining(`still runs on ${cluster.leader?.name}.`)),
    );
    expect([timesOf('charge').length, timesOf('manual').length]).toEqual([1, 1]);
    expect(SERIES.filter((series) => Math.min(...timesOf(series)) > since + TICK_MS)).toEqual([]);
    expectAllTicks();
  });

  it(`takes each tick along to the ${other}`, async () => {
    await start({ backend });
    await cluster.advance(10_000);
    await rollOut(true);
    const { length } = runs;
    const drawToken = (): Promise<number> =>
      cluster.finish(
        first()
          .get(ClusterLocks)
          .run('books', ({ token }) => token),
      );
    const token = await drawToken();
    runsAtStart = true;
    await importFile(await exportAndStart({ backend: other }));
    await cluster.advance(10_000);
    expect(runs).toHaveLength(length);
    expect(await drawToken()).toBeGreaterThan(token);
    await rollOut(false);
    await cluster.advance(10_000);
    expectAllTicks();
    expect([missed, warningsOf('CLUSTER_WORK_HELD')]).toEqual([[], []]);
  });
});

describe('an import without the hold (R10)', () => {
  const ALONE = { nodes: ['a'], backend: 'engine' } as const;
  beforeEach(() => start(ALONE));

  it.each(['keep', 'replace'] as const)('reports the ticks of the move once, with %s', async (existing) => {
    await cluster.advance(11_000);
    const file = await exportAndStart(ALONE);
    for (let round = 0; round < 2; round++) {
      await cluster.advance(10_000);
      await importFile(file, existing);
    }
    await cluster.advance(10_000);
    expect(missed.map(({ job }) => job).sort()).toEqual(SERIES.toSorted());
    expectAllTicks();
  });

  async function importPausedWork(): Promise<boolean[]> {
    await cluster.finish(crons().schedule('charge', { name: 'later', at: cluster.now + 1e9 }));
    await cluster.finish(
      Promise.all([crons().pauseHandler('charge'), crons().pause('meter'), crons().pause('poll', 'feed')]),
    );
    await cluster.finish(crons().schedule('charge', { name: 'due', at: cluster.now }));
    await cluster.finish(first().store.set('counter', 1));
    const file = await exportAndStart(ALONE);
    const pausesAtFirstEntry: boolean[] = [];
    first()
      .get(ClusterEvents)
      .subscribe('storeWritten', async () => {
        const all = [
          ...crons().list(),
          ...crons().handlers(),
          ...(await crons().listSchedules({ handler: 'poll' })),
        ];
        for (const { name, isPaused } of all)
          if (['meter', 'charge', 'feed'].includes(name)) pausesAtFirstEntry.push(isPaused);
      });
    const { total, written } = await importFile(file);
    expect(written).toBe(total);
    await cluster.advance(5_000);
    return pausesAtFirstEntry;
  }

  it('pauses jobs, handlers and schedules before it writes an entry', async () => {
    expect(await importPausedWork()).toEqual([true, true, true]);
    expect(timesOf('charge')).toEqual([]);
  });

  it('would pause them too late in the order of the file', async () => {
    const { jobs } = Reflect.get(first().store, 'backup') as { jobs: object };
    jest
      .spyOn(Object.getPrototypeOf(jobs) as { isUrgentPause(): boolean }, 'isUrgentPause')
      .mockReturnValue(false);
    expect(await importPausedWork()).toEqual([false, false, false]);
  });
});

describe('a directory beside an engine (R11)', () => {
  const CODE = 'CLUSTER_DATA_LEFT_BEHIND';
  let directory: string;
  beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'left-'))));
  afterEach(() => rmSync(directory, { recursive: true }));

  const startOnEngine = (): Promise<void> =>
    start({ backend: 'engine', options: { store: { disk: disk({ directory }) } } });
  function addData(): void {
    mkdirSync(join(directory, '0'));
    writeFileSync(join(directory, '0/data-1.db'), '');
  }

  it('is reported on all nodes, also after a restart, until an import of a whole export', async () => {
    addData();
    await startOnEngine();
    await cluster.finish(first().store.set('seed:a', 1));
    await importFile(await cluster.finish(text(first().store.export({ prefix: 'seed:' }))));
    await cluster.restart();
    expect(warningsOf(CODE)).toEqual(Array(3).fill(expect.stringContaining('docs/runbooks/move.md')));
    await importFile(await cluster.finish(text(first().store.export())));
    await cluster.advance(1_000);
    expect(warningsOf(CODE)).toEqual([]);
    await cluster.restart();
    expect(warningsOf(CODE)).toEqual([]);
  });

  it('is not reported if it is empty, or if the engine had data', async () => {
    await startOnEngine();
    expect(warningsOf(CODE)).toEqual([]);
    addData();
    await cluster.restart();
    expect(warningsOf(CODE)).toEqual([]);
  });
});
