// What the module costs a route that does not use it.
import { fileURLToPath } from 'node:url';
import { startEngine } from '../../scripts/engines.ts';
import { engineEnv, Processes } from '../processes.mjs';
import { requests } from './application.mjs';
import { cellsOf, costsOf } from './compare.mjs';
import { canMeasure } from './systems.mjs';

const NODE = fileURLToPath(new URL('route-node.mjs', import.meta.url));
const BARE = 'without the module';
const IDLE_MB = 15;
const IDLE = `${IDLE_MB} MB of idle objects`;
const COUNTS = { Express: 2_000, Fastify: 8_000 };
const MEMORY = { costOf: (mb) => mb, show: (mb) => `${mb.toFixed(0)} MB` };

export async function benchRoutes(options, row) {
  if (!canMeasure()) return;
  for (const [platform, count] of Object.entries(COUNTS).filter(([name]) => options.only.test(name)))
    await Processes.using(async (processes) => {
      const nodes = [
        await processes.start(NODE, { BENCH_PLATFORM: platform, BENCH_IDLE_MB: `${IDLE_MB}` }),
        await processes.start(NODE, { BENCH_PLATFORM: platform }),
      ];
      for (const { program } of options.builds) {
        const { child, url } = await startEngine('postgres');
        processes.servers.push(child);
        nodes.push(await processes.start(program(NODE), { ...engineEnv(url), BENCH_PLATFORM: platform }));
      }
      const systems = nodes.map((node) => ({ nodes: [node] }));
      const rounds = await costsOf(systems, options, requests('/plain', { count }));
      const peaks = await Promise.all(nodes.map((node) => node.ask('peakMb')));
      const [time, memory] = [`${platform}: processor time of a request`, `${platform}: peak memory`];
      row(time, { ...cellsOf(BARE, rounds.slice(1)), atMost: 1.1 });
      row(time, { ...cellsOf(IDLE, rounds.toSpliced(1, 1)), atMost: 1.05 });
      row(memory, { ...cellsOf(BARE, peaks.slice(1), MEMORY), atMost: 1.2 });
      row(memory, { ...cellsOf(IDLE, peaks.toSpliced(1, 1), MEMORY), atMost: 1.15 });
    });
}
