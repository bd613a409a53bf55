// Many timers that are due at the same instant.
import { setTimeout as pause } from 'node:timers/promises';
import { median, percentile99 } from '../figures.mjs';
import { askAll, until } from '../processes.mjs';
import { systemMicros } from '../processor-time.mjs';
import { startProfiles } from '../profile.mjs';

const ROUNDS = 5;
/** Questions to the nodes cost processor time, so they are rare. */
const POLL_MS = 100;
const RUN_MS = 300_000;

/** Returns for each system the cost of a timer in each round, and medians. A first round compiles the code, and shows how long it takes to make the timers. */
export async function measureTimers(systems, count, { profile }) {
  const results = [];
  for (const system of systems) results.push([await runTimers(system, count, 0)]);
  const printProfiles = profile ? await startProfiles(systems) : undefined;
  for (let round = 0; round < ROUNDS; round++)
    for (const [at, system] of systems.entries())
      results[at].push(await runInTime(system, count, results[at].at(-1)));
  await printProfiles?.();
  return results.map(([_cold, ...rounds]) => ({
    costs: rounds.map(({ addMicros, runMicros }) => addMicros + runMicros),
    runMicros: median(rounds.map(({ runMicros }) => runMicros)),
    lateMs: median(rounds.map(({ lateMs }) => lateMs)),
  }));
}

/** A round counts only if all timers were made before they were due. */
async function runInTime(system, count, { addMs }) {
  for (let leadMs = Math.ceil(1.3 * addMs) + 500; leadMs < RUN_MS; leadMs *= 2) {
    const result = await runTimers(system, count, leadMs);
    if (result.wereAddedInTime) return result;
  }
  throw new Error(`${system.title} needs too long to make ${count} timers`);
}

async function runTimers(system, count, leadMs) {
  const { nodes, title, batch } = system;
  // Most calls of an application come from a node that does not lead.
  const caller = nodes[(await askAll(nodes, 'isLeader')).indexOf(false)];
  const [before, since] = [systemMicros(system), Date.now()];
  const dueAt = since + leadMs;
  await caller.ask(batch ? 'addBatches' : 'addTimers', { count, dueAt, batch });
  const addMs = Date.now() - since;
  await pause(POLL_MS);
  const addMicros = (systemMicros(system) - before) / count;
  await pause(Math.max(0, dueAt - POLL_MS - Date.now()));
  const waiting = systemMicros(system);
  const wereAddedInTime = Date.now() < dueAt;
  const haveRun = async () => (await askAll(nodes, 'countRuns')).reduce((sum, each) => sum + each) >= count;
  await until(async () => (await haveRun()) && !(await caller.ask('hasTimers')), RUN_MS, POLL_MS);
  const runMicros = (systemMicros(system) - waiting) / count;
  const runs = (await askAll(nodes, 'takeRuns')).flat();
  const { size } = new Set(runs.map(({ name }) => name));
  if (size !== count || runs.length !== count)
    throw new Error(`${title} ran ${size} of ${count} timers, in ${runs.length} runs`);
  await caller.ask('dropHistory');
  const lateMs = percentile99(runs.map(({ ranAt }) => ranAt - dueAt));
  return { addMs, wereAddedInTime, addMicros, runMicros, lateMs };
}
