import { fromPeers } from '../../peers/install.mjs';

function optionsOf({ name, dueAt }) {
  const timestamp = Date.now();
  return { jobId: name, timestamp, delay: Math.max(0, dueAt - timestamp) };
}

export async function open({ url, hasTicks, isWorker, noteRun, concurrency = 10 }) {
  const { createPostgresBackend, Queue, setDefaultBackendFactory, Worker } = fromPeers('bullmq');
  const { hostname: host, port } = new URL(url);
  const isPostgres = url.startsWith('postgres');
  if (isPostgres) setDefaultBackendFactory(createPostgresBackend);
  const connection = isPostgres ? { connectionString: url, migrate: true } : { host, port: Number(port) };
  const name = hasTicks ? 'ticks' : 'timers';
  const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } });
  const run = async ({ data, opts }) => noteRun(hasTicks ? { dueAt: opts.prevMillis } : data);
  if (isWorker) await new Worker(name, run, { connection, concurrency }).waitUntilReady();
  return {
    addTimer: (data) => queue.add('timer', data, optionsOf(data)),
    addBatch: (all) => queue.addBulk(all.map((data) => ({ name: 'timer', data, opts: optionsOf(data) }))),
    startTicks: () => queue.upsertJobScheduler('tick', { pattern: '* * * * * *' }),
    pause: () => queue.pause(),
    resume: () => queue.resume(),
    hasTimers: async () => (await queue.getJobCountByTypes('delayed', 'waiting', 'active')) > 0,
  };
}
