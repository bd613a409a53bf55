// Version 10, because later ones need Node 22.
import { fromPeers } from '../../peers/install.mjs';

/** This is its shortest interval. A worker takes one batch in each, so with small batches it would mostly wait. */
const WORK = { pollingIntervalSeconds: 0.5, batchSize: 1_000 };
/** It notices no crash, and repeats a run when its time limit is over. By default that is 15 minutes, checked every 2 minutes. */
const IMPATIENT = { expireInSeconds: 30, maintenanceIntervalSeconds: 5 };

const optionsFor = (client) => client && { db: { executeSql: (sql, values) => client.query(sql, values) } };

export async function open({ url, hasTicks, hangs, isWorker, noteRun }) {
  const PgBoss = fromPeers('pg-boss');
  const boss = await new PgBoss({ connectionString: url, ...(hangs && IMPATIENT) }).start();
  const name = hasTicks ? 'ticks' : 'timers';
  const addTimer = (data) => boss.send(name, data, { startAfter: new Date(data.dueAt) });
  // Its cron jobs run at most once a minute, so each tick makes the next one.
  const addTick = () => addTimer({ dueAt: (Math.floor(Date.now() / 1_000) + 1) * 1_000 });
  await boss.createQueue(name);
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
        all.map((data) => ({ name, data, startAfter: new Date(data.dueAt) })),
        optionsFor(client),
      ),
    startTicks: addTick,
    hasTimers: async () => (await boss.getQueueSize(name, { before: 'completed' })) > 0,
    dropHistory: () => boss.clearStorage(),
  };
}
