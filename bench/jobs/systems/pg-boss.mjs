import { fromPeers } from '../../peers/install.mjs';

/** This is its shortest interval. A worker takes one batch in each, and the next one at once if that was full. */
const WORK = { pollingIntervalSeconds: 0.5, batchSize: 1_000, burstWhenBatchFull: true };
/** By default it repeats a run only after 15 minutes. These are its shortest heartbeat, and frequent checks. */
const HEARTBEAT = { heartbeatSeconds: 10 };
const IMPATIENT = { superviseIntervalSeconds: 5, monitorIntervalSeconds: 5 };
const PENDING = `select 1 from pgboss.job where name = $1 and state < 'completed' limit 1`;

const optionsFor = (client) => client && { db: { executeSql: (sql, values) => client.query(sql, values) } };

export async function open({ url, hasTicks, hangs, isWorker, noteRun }) {
  const { PgBoss } = fromPeers('pg-boss');
  const boss = await new PgBoss({ connectionString: url, ...(hangs && IMPATIENT) }).start();
  const name = hasTicks ? 'ticks' : 'timers';
  const addTimer = (data) => boss.send(name, data, { startAfter: new Date(data.dueAt) });
  // Its cron jobs run at most once a minute, so each tick makes the next one.
  const addTick = () => addTimer({ dueAt: (Math.floor(Date.now() / 1_000) + 1) * 1_000 });
  await boss.createQueue(name, hangs ? HEARTBEAT : {});
  if (isWorker)
    await boss.work(name, WORK, async (jobs) => {
      await Promise.all(jobs.map(({ data }) => noteRun(data)));
      if (hasTicks) await addTick();
    });
  return {
    addTimer,
    addInTransaction: (data, client) =>
      boss.send(name, data, {
        startAfter: new Date(data.dueAt),
        ...optionsFor(client),
      }),
    addBatch: (all, client) =>
      boss.insert(
        name,
        all.map((data) => ({ data, startAfter: new Date(data.dueAt) })),
        optionsFor(client),
      ),
    startTicks: addTick,
    hasTimers: async () => (await boss.getDb().executeSql(PENDING, [name])).rows.length > 0,
    dropHistory: () => boss.deleteAllJobs(name),
  };
}
