// With BENCH_BATCHES, a worker locks jobs ahead of their runs, and records their ends together.
import { fromPeers } from '../../peers/install.mjs';

const BATCHING = { localQueue: { size: 50 }, completeJobBatchDelay: 50, failJobBatchDelay: 50 };

export async function open({ url, isWorker, noteRun, concurrency = 10 }) {
  const { Logger, makeWorkerUtils, run } = fromPeers('graphile-worker');
  // By default it logs each run, which the other systems do not.
  const shared = { connectionString: url, logger: new Logger(() => () => undefined) };
  const preset = { worker: process.env.BENCH_BATCHES ? BATCHING : {} };
  if (isWorker)
    await run({
      ...shared,
      concurrency,
      preset,
      noHandleSignals: true,
      crontab: '',
      taskList: { timers: noteRun },
    });
  const utils = await makeWorkerUtils(shared);
  return {
    addTimer: (data) => utils.addJob('timers', data, { runAt: new Date(data.dueAt), queueName: data.tenant }),
    addInTransaction: (data, client) =>
      client.query(`select graphile_worker.add_job('timers', $1::json, run_at => $2)`, [
        data,
        new Date(data.dueAt),
      ]),
    addBatch: (all) =>
      utils.addJobs(
        all.map((data) => ({
          identifier: 'timers',
          payload: data,
          queueName: data.tenant,
          runAt: new Date(data.dueAt),
        })),
      ),
  };
}
