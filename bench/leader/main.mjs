// What a tick of a leader-only `@Cron()` and an event of a leader-only listener cost on three nodes. Each figure is the difference to the
// same nodes without that work: while they are idle, or while they write keys that have no listener.
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startEngine } from '../../scripts/engines.ts';
import { openLink } from '../distant/link.mjs';
import { median } from '../figures.mjs';
import { askAll, engineEnv, IDLE_FLAGS, Processes, until } from '../processes.mjs';
import { systemMicros } from '../processor-time.mjs';

const NODE = fileURLToPath(new URL('node.mjs', import.meta.url));
const BACKENDS = { mesh: undefined, PostgreSQL: 'postgres', Redis: 'redis' };
/** A multiple of the intervals of all idle requests. */
const TICKS_MS = 20_000;
/** What follows a change of the times or a write, such as a receipt, has ended after this time. */
const SETTLE_MS = 300;
const WORKS = {
  tick: measureTicks,
  'lone event': (system, isOn) => measureWrites(system, isOn, { count: 60, lanes: 1, pauseMs: 50 }),
  'event of a burst': (system, isOn) => measureWrites(system, isOn, { count: 2_000, lanes: 16 }),
};

export async function benchLeader({ builds, only, quick }, row) {
  if (process.platform !== 'linux')
    return console.log('not measured: the processor time is only read on Linux');
  for (const [backend, engine] of Object.entries(BACKENDS).filter(([name]) => only.test(name)))
    await Processes.using(async (processes) => {
      const server =
        engine && (await startEngine(engine).catch((error) => console.log(`not measured: ${error.message}`)));
      if (engine && !server) return;
      if (server) processes.servers.push(server.child);
      const systems = await Promise.all(
        builds.map(({ program }) => startSystem(processes, server, program(NODE))),
      );
      for (const [what, work] of Object.entries(WORKS)) {
        const results = await Promise.all(systems.map((system) => repeatWork(system, work, quick ? 3 : 7)));
        for (const [at, columns] of results.entries())
          row(`${backend}, ${what}${at === 0 ? '' : `, ${builds[at].name}`}`, { columns });
      }
      for (const { link } of systems) link?.close();
    }, IDLE_FLAGS);
}

async function startSystem(processes, server, file) {
  const link = server && (await openLink(server.url, null));
  const env = link && engineEnv(link.url);
  const nodes = await (env
    ? Promise.all([1, 2, 3].map(() => processes.start(file, env)))
    : processes.cluster(3, {}, file));
  await until(async () => (await askAll(nodes, 'state')).every(({ ready, up }) => ready && up === 3));
  await until(async () => (await askAll(nodes, 'leads')).includes(true));
  return { nodes, link };
}

/** A first round only compiles the code. */
async function repeatWork(system, work, rounds) {
  const [times, requests] = [[], []];
  for (let round = -1; round < rounds; round++) {
    const [without, used] = [await work(system, false), await work(system, true)];
    if (used.calls === 0) throw new Error('the leader has not called the method');
    if (round < 0) continue;
    times.push(Math.round((used.micros - without.micros) / used.calls));
    requests.push((used.requests - without.requests) / used.calls);
  }
  return {
    'processor time': `${median(times)} µs (${Math.min(...times)} to ${Math.max(...times)})`,
    // Requests that share a packet count once.
    requests: system.link ? median(requests).toFixed(2) : '',
  };
}

async function measureTicks(system, isOn) {
  await askAll(system.nodes, 'setTicking', isOn);
  await pause(SETTLE_MS);
  const used = await measureUse(system, () => pause(TICKS_MS));
  await askAll(system.nodes, 'setTicking', false);
  return used;
}

function measureWrites(system, isOn, load) {
  return measureUse(system, async () => {
    await system.nodes[0].ask('write', { ...load, prefix: isOn ? 'watched' : 'ignored' });
    await pause(SETTLE_MS);
  });
}

async function measureUse({ nodes, link }, work) {
  const countCalls = async () => (await askAll(nodes, 'calls')).reduce((sum, calls) => sum + calls);
  const [calls, micros, requests] = [await countCalls(), systemMicros({ nodes }), link?.countRequests()];
  await work();
  const used = { micros: systemMicros({ nodes }) - micros, requests: link?.countRequests() - requests };
  return { ...used, calls: (await countCalls()) - calls };
}
