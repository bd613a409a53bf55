// Compares the store in each engine with a bare client of the same server, in the same run.
import { fileURLToPath } from 'node:url';
import { ENGINE_NAMES, startEngine } from '../../scripts/engines.ts';
import { median } from '../figures.mjs';
import { engineEnv, Processes, until } from '../processes.mjs';
import { inTurns, ratioOf } from '../turns.mjs';

const CLIENT = fileURLToPath(new URL('client.mjs', import.meta.url));

/** @param row prints one line: name, figure, baseline, ratio, target, and whether the target is met */
export async function benchEngines({ quick }, row) {
  for (const engine of ENGINE_NAMES) {
    const server = await startEngine(engine).catch((error) => console.log(`not measured: ${error.message}`));
    if (server !== undefined) await measure(engine, engineEnv(server.url), quick, row);
  }
}

async function measure(engine, env, quick, row) {
  await Processes.using(async (processes) => {
    const store = await processes.store(`${engine}-node`, { env });
    await until(async () => (await store.ask('state')).ready);
    await writes(engine, [store, await processes.start(CLIENT, env)], quick, row);
  });
}

async function writes(engine, nodes, quick, row) {
  for (const lanes of [1, 64]) {
    const [ours, base] = await inTurns(
      nodes,
      quick,
      async (node, ms) => (await node.ask('write', { lanes, ms })).p50,
    );
    row(`${engine}: set, ${lanes} in flight, p50`, {
      figure: `${Math.round(median(ours))} µs`,
      baseline: `${Math.round(median(base))} µs`,
      ...ratioOf(ours, base),
    });
  }
}
