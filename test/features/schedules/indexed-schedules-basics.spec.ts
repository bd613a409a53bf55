import { Readable } from 'node:stream';
import {
  ClusterCrons,
  OnClusterSchedule,
  type ClusterScheduleOptions,
  type ScheduleRow,
} from '@nest-cluster/core';
import { ClusterTestingModule, MemoryTransaction } from '@nest-cluster/testing';
import { aborted, JobStage } from '../jobs/jobs.fixture.js';

const DAY_MS = 86_400_000;
let stage: JobStage;
beforeEach(() => (stage = new JobStage()));
afterEach(() => stage.cluster.close());

async function start(options?: ClusterScheduleOptions): Promise<void> {
  const startCluster = ClusterTestingModule.start.bind(ClusterTestingModule);
  jest
    .spyOn(ClusterTestingModule, 'start')
    .mockImplementationOnce((given) => startCluster({ ...given, backend: 'engine' }));
  await stage.start(() => [[OnClusterSchedule('seat', options)]], { schedules: 'indexed' });
  await stage.cluster.advance(1_000);
}
const follower = () => stage.cluster.nodes.find((node) => !node.isLeader)!.get(ClusterCrons);
const schedule = (name: string, inMs = 0, transaction?: object) =>
  stage.cluster.finish(follower().schedule('seat', { name, at: stage.cluster.now + inMs }, { transaction }));
const scheduleMany = (count: number, prefix: string, inMs: number) =>
  stage.call((crons) =>
    Promise.all(
      Array.from({ length: count }, (_, at) =>
        crons.schedule('seat', { name: `${prefix}${at}`, at: stage.cluster.now + inMs }),
      ),
    ),
  );
const index = () => stage.cluster.engine.connections[0]!.schedules!;
/** Writes rows as another program would. */
const writeRows = (count: number, prefix: string, rowAt: (at: number) => ScheduleRow) =>
  stage.cluster.finish(
    index().write(
      Array.from({ length: count }, (_, at) => ({
        id: `seat/${prefix}${at}`,
        expected: undefined,
        row: rowAt(at),
      })),
      new AbortController().signal,
    ),
  );
const names = () => stage.ticks.map(({ name }) => name);
const listed = async (query = {}) =>
  (await stage.call((crons) => crons.listSchedules(query))).map(({ name }) => name);

describe('indexed schedules', () => {
  it('run each once within the concurrency, although more are due than a node holds (Q9)', async () => {
    await start({ concurrency: 7 });
    let [running, most] = [0, 0];
    stage.work = async () => {
      most = Math.max(most, ++running);
      await stage.crons.listSchedules({ handler: 'none' });
      running--;
    };
    await scheduleMany(1_200, 'due', 3_000);
    await schedule('far', DAY_MS);
    await stage.until(() => stage.crons.handlers()[0]?.schedules === 1_201);
    await stage.until(() => stage.crons.handlers()[0]?.schedules === 1);
    expect([names().length, new Set(names()).size, most]).toEqual([1_200, 1_200, 7]);
    expect(await listed()).toEqual(['far']);
  });

  it('start at once from another node, stop at a cancel, and keep the order of calls (Q2, Q4)', async () => {
    await start();
    stage.work = aborted;
    await schedule('a');
    await stage.cluster.advance(100);
    expect(await stage.cluster.finish(follower().cancel('seat', 'a'))).toBe('running');
    await stage.cluster.advance(100);
    expect(stage.ticks.map(({ signal }) => signal.aborted)).toEqual([true]);
    const at = stage.cluster.now + DAY_MS;
    await stage.call((crons) =>
      Promise.all([
        crons.schedule('seat', { name: 'b', at }),
        crons.cancel('seat', 'b'),
        crons.cancel('seat', 'c'),
        crons.schedule('seat', { name: 'c', at }),
      ]),
    );
    expect(await listed()).toEqual(['c']);
  });

  it('follow intervals, a pause of the handler, manual runs and conditions', async () => {
    await start();
    await stage.call((crons) =>
      crons.schedule('seat', { name: 'each', every: 5_000, endAt: stage.cluster.now + 12_000 }),
    );
    await stage.cluster.advance(20_000);
    expect([names(), await listed()]).toEqual([['each', 'each'], []]);
    await stage.call((crons) => crons.pauseHandler('seat'));
    await schedule('held');
    await schedule('asked', DAY_MS);
    const again = { name: 'held', at: stage.cluster.now + DAY_MS };
    expect(await stage.call((crons) => crons.schedule('seat', again, { if: 'absent' }))).toBe(false);
    await stage.call((crons) => crons.run('seat', 'asked'));
    await stage.cluster.advance(3_000);
    expect(names().slice(2)).toEqual(['asked']);
    await stage.call((crons) => crons.resumeHandler('seat'));
    await stage.until(() => names().includes('held'));
  });

  it('are repeated, reported and deleted after keepFailedMs (Q5)', async () => {
    await start({ attempts: 2, backoffMs: 5_000, keepFailedMs: 20_000 });
    stage.work = () => Promise.reject(new Error('no'));
    await schedule('a');
    await stage.until(() => stage.warnings('CLUSTER_JOB_FAILING').length === 3);
    expect([names(), await listed({ failing: true })]).toEqual([['a', 'a'], ['a']]);
    await stage.cluster.advance(21_000);
    expect(await listed()).toEqual([]);
  });

  it('keep all that have failed for good (Q6)', async () => {
    await start({ attempts: 1 });
    stage.work = () => Promise.reject(new Error('no'));
    await schedule('latest');
    await stage.until(() => stage.crons.handlers()[0]?.failing === 1);
    const [failed] = await stage.cluster.finish(index().read(['seat/latest'], new AbortController().signal));
    await writeRows(10_300, 'old', (dueAt) => ({ ...failed!, state: 'givenUp', isFailing: true, dueAt }));
    await stage.cluster.advance(60_000);
    expect(stage.crons.handlers()[0]?.schedules).toBe(10_301);
  });

  it('keep the latest that have failed for good, and a paused one, if the index has a limit (Q6)', async () => {
    await start({ attempts: 1 });
    for (const { schedules } of stage.cluster.engine.connections)
      Object.assign(schedules!, { givenUpMax: 10_000 });
    stage.work = () => Promise.reject(new Error('no'));
    await schedule('paused');
    await schedule('latest');
    await stage.until(() => stage.crons.handlers()[0]?.failing === 2);
    await stage.call((crons) => crons.pause('seat', 'paused'));
    const [failed] = await stage.cluster.finish(index().read(['seat/latest'], new AbortController().signal));
    await writeRows(10_300, 'old', (dueAt) => ({ ...failed!, state: 'givenUp', isFailing: true, dueAt }));
    await stage.until(() => stage.crons.handlers()[0]?.schedules === 10_001);
    const failing = await listed({ failing: true, limit: 3 });
    expect(failing).toEqual(['latest', 'old1000', 'old10000']);
    expect(await listed({ after: 'seat/old2999', limit: 2 })).toEqual(['old3000', 'old3001']);
    expect(await listed({ after: 'seat/old3009', limit: 1 })).toEqual(['old301']);
    expect(await listed({ after: 'seat/old9999' })).toEqual(['paused']);
  });

  it('run although rows that cannot be read fill the window, which are reported and can be cancelled', async () => {
    await start();
    const bytes = Buffer.from('from a later version');
    await writeRows(600, 'x', () => ({ revision: 1, state: 'waiting', dueAt: 0, isFailing: false, bytes }));
    await schedule('readable');
    await stage.cluster.advance(5_000);
    expect(names()).toEqual(['readable']);
    await stage.until(() => stage.warnings('CLUSTER_JOB_FAILING').join().includes('600 of the schedules'));
    const [first] = await stage.call((crons) => crons.listSchedules({ failing: true, limit: 1 }));
    expect(first).toMatchObject({ name: 'x0', problem: 'failing' });
    const unreadable = { code: 'CLUSTER_ENTRY_UNREADABLE' };
    await expect(schedule('x0')).rejects.toMatchObject(unreadable);
    const exported = Readable.from(stage.leader.store.export()).toArray();
    await expect(stage.cluster.finish(exported)).rejects.toMatchObject(unreadable);
    expect(await stage.call((crons) => crons.cancel('seat', 'x0'))).toBe('cancelled');
    const rows = await stage.cluster.finish(
      index().read(['seat/x0', 'seat/x1'], new AbortController().signal),
    );
    expect(rows).toMatchObject([{ id: 'seat/x1', bytes }]);
  });

  it('follow their transaction, which holds up no other schedule (Q10)', async () => {
    await start({ concurrency: 1 });
    const [kept, dropped] = [new MemoryTransaction(), new MemoryTransaction()];
    stage.work = ({ name }) =>
      name === 'renewing' &&
      stage.crons.schedule('seat', { name, at: stage.cluster.now + DAY_MS }, { transaction: kept });
    await schedule('cancelled', 500);
    await schedule('spared', 500);
    await stage.call((crons) => crons.cancel('seat', 'cancelled', { transaction: kept }));
    await stage.call((crons) => crons.cancel('seat', 'spared', { transaction: dropped }));
    await schedule('made', 0, kept);
    await schedule('unmade', 0, dropped);
    await schedule('renewing');
    await schedule('other', 1_000);
    await expect(schedule('made')).rejects.toMatchObject({ code: 'CLUSTER_BUSY' });
    expect(names()).toEqual(['renewing', 'other']);
    kept.commit();
    dropped.rollback();
    await stage.cluster.advance(3_000);
    expect([names().slice(2).sort(), await listed()]).toEqual([['made', 'spared'], ['renewing']]);
  });

  it('are reported as lost after a fail-over that loses one, and not after a restart (Q11)', async () => {
    await start();
    await schedule('kept', DAY_MS);
    stage.cluster.engine.restart();
    await stage.cluster.advance(15_000);
    expect(stage.warnings('CLUSTER_STORE_INCOMPLETE')).toEqual([]);
    const failOver = stage.cluster.engine.cutReplica();
    await schedule('lost', DAY_MS);
    failOver();
    await stage.until(() => stage.warnings('CLUSTER_STORE_INCOMPLETE').join().includes('has lost schedules'));
  });

  it('are exported and imported (R8)', async () => {
    await start();
    await scheduleMany(600, 's', DAY_MS);
    const { store } = stage.leader;
    const parts = await stage.cluster.finish(Readable.from(store.export()).toArray());
    await stage.call((crons) => crons.cancel('seat', 's7'));
    const result = await stage.cluster.finish(store.import(() => Readable.from(parts)));
    expect(result).toMatchObject({ total: 600, written: 1, kept: 599 });
    expect(await listed({ handler: 'seat', after: 'seat/s69', limit: 2 })).toEqual(['s7', 's70']);
  });
});

it('rejects a transaction without the index, and says what to set', async () => {
  await stage.start(() => [[OnClusterSchedule('seat')]]);
  await expect(schedule('a', 0, new MemoryTransaction())).rejects.toThrow(/schedules: 'indexed'/);
  const client = { query: () => [] };
  await expect(stage.call((crons) => crons.cancel('seat', 'a', client as object))).rejects.toThrow(
    /\{ transaction \}/,
  );
});

it.each([
  ['says nothing in development', 'development', []],
  ['warns in production', 'production', [expect.stringContaining('has no effect in a mesh')]],
])('a node with indexed schedules and no engine %s', async (_, mode, expected) => {
  const env = jest.replaceProperty(process, 'env', { ...process.env, NODE_ENV: mode });
  stage.cluster = await ClusterTestingModule.start({
    backend: 'mesh',
    nodes: 1,
    options: { schedules: 'indexed' },
    module: (node) => ({ imports: [node] }),
  }).finally(() => env.restore());
  const warnings = stage.cluster.nodes.flatMap((node) => node.cluster.warnings);
  const unused = warnings.filter(({ code }) => code === 'CLUSTER_OPTION_UNUSED');
  expect(unused.map(({ message }) => message)).toEqual(expected);
});
