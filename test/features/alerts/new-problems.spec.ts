/** A standing warning hides no later problem in the log (N7). */
import { ClusterCron, OnClusterSchedule, UnrecoverableError } from '@nest-cluster/core';
import { JobStage } from '../jobs/jobs.fixture.js';

const lines: string[] = [];
const stage = new JobStage({
  logger: { log: () => undefined, error: () => undefined, warn: (line: string) => lines.push(line) },
});
const add = (handler: string, name: string) =>
  stage.call((crons) => crons.schedule(handler, { name, delay: 0 }));

async function readLog(code: string, ms: number): Promise<string[]> {
  await stage.cluster.advance(ms);
  expect(stage.warnings(code)).toHaveLength(1);
  return lines.splice(0).filter((line) => line.includes(code));
}

beforeEach(() => {
  stage.nodes = ['shop@a'];
  return stage.start(() => [
    [OnClusterSchedule('charge')],
    [ClusterCron('*/5 * * * * *', { name: 'rates' })],
  ]);
});
afterEach(() => stage.cluster.close());

it('logs a further job once, and further failed schedules once a minute', async () => {
  const code = 'CLUSTER_JOB_FAILING';
  stage.work = ({ job }) => job === 'charge' && Promise.reject(new UnrecoverableError('declined'));
  await add('charge', 'a');
  expect(await readLog(code, 5_000)).toEqual([expect.stringMatching(/^1 of the schedules/)]);
  stage.work = ({ id }) => Promise.reject(new UnrecoverableError(id));
  await add('charge', 'b');
  expect(await readLog(code, 40_000)).toEqual([expect.stringMatching(/^the job rates keeps failing/)]);
  expect(await readLog(code, 120_000)).toEqual([expect.stringMatching(/^2 of the schedules/)]);
});

it('logs a problem that the warning has no room to name', async () => {
  for (const handler of 'abcde') await add(handler, 'one');
  await readLog('CLUSTER_JOB_BLOCKED', 20_000);
  await add('z', 'one');
  expect(await readLog('CLUSTER_JOB_BLOCKED', 20_000)).toEqual([expect.stringContaining('handler z wait')]);
});
