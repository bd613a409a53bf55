// What three idle replicas with one handler send to their engine in a day, for servers that charge for it.
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { k } from '../figures.mjs';
import { IDLE_FLAGS } from '../processes.mjs';
import { systemMicros } from '../processor-time.mjs';
import { LATENCY_MS, NODE, withSystems } from './main.mjs';
import { ENV } from './queues.mjs';

const ENGINES = { PostgreSQL: 'postgres', Redis: 'redis' };
/** By then, each script has been sent once with its text. */
const SETTLE_MS = 30_000;
const DAY_MS = 86_400_000;

export function benchIdle(options, row) {
  const all = Object.entries(ENGINES).flatMap(([title, engine]) =>
    options.builds.slice(0, options.write ? 1 : undefined).map(({ name, program }, at) => ({
      title: at === 0 ? title : `${title}, ${name}`,
      system: 'cluster',
      engine,
      isBeside: at > 0,
      file: program(NODE),
    })),
  );
  return withSystems(
    all,
    { ...options, builds: [] },
    { env: ENV, latencyMs: LATENCY_MS, flags: IDLE_FLAGS },
    async (systems) => {
      const ms = options.quick ? 20_000 : 60_000;
      const read = async (system) => [systemMicros(system), ...(await readCounters(system))];
      const readAfter = (waitMs) => pause(waitMs).then(() => Promise.all(systems.map(read)));
      const [before, after] = [await readAfter(SETTLE_MS), await readAfter(ms)];
      const days = after.map((counts, at) =>
        counts.map((count, index) => ((count - before[at][index]) * DAY_MS) / ms),
      );
      for (const [at, { title, engine, isBeside }] of systems.entries()) {
        const [, requests, commands, bytes] = days[at];
        const current = days[systems.findIndex((system) => system.engine === engine)];
        const ratioAt = (index) => (current[index] / days[at][index]).toFixed(2);
        row(title, {
          columns: {
            'statements or scripts': k(requests),
            'commands, with those in scripts': commands ? k(commands) : '',
            sent: bytes ? `${Math.round(bytes / 1e6)} MB` : '',
            ...(isBeside && { 'now, of this': `${ratioAt(1)} in requests, ${ratioAt(0)} in processor time` }),
          },
        });
      }
    },
  );
}

async function readCounters(system) {
  // A client of PostgreSQL sends each statement in one piece, and waits for its answer.
  if (system.engine === 'postgres') return [system.link.countRequests()];
  const client = new Redis(system.url);
  const info = await client.info('all').finally(() => client.disconnect());
  const read = (name) => Number(new RegExp(`^${name}(\\d+)`, 'm').exec(info)?.[1] ?? 0);
  return [
    read('cmdstat_eval:calls=') + read('cmdstat_evalsha:calls='),
    read('total_commands_processed:'),
    read('total_net_input_bytes:'),
  ];
}
