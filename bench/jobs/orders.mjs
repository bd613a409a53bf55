// An order and its timer in one transaction, on a PostgreSQL that is some milliseconds away, beside pg-boss.
import { startEngine } from '../../scripts/engines.ts';
import { canMeasure } from '../costs/systems.mjs';
import { openLink } from '../distant/link.mjs';
import { median } from '../figures.mjs';
import { Processes, until } from '../processes.mjs';
import { inTurns, ratioOf } from '../turns.mjs';
import { indexedEnv, LATENCY_MS, NODE } from './main.mjs';

export async function benchOrders({ quick }, row) {
  if (!canMeasure()) return;
  await Processes.using(async (processes) => {
    const server = await startEngine('postgres');
    processes.servers.push(server.child);
    const { url } = await openLink(server.url, LATENCY_MS);
    const start = (system) =>
      processes.start(NODE, { ...indexedEnv(url), BENCH_SERVER: url, BENCH_SYSTEM: system });
    const nodes = await Promise.all(['cluster', 'pg-boss'].map(start));
    await until(() => nodes[0].ask('isReady', 1));
    const [ours, theirs] = await inTurns(
      nodes,
      quick,
      async (node, ms) => (await node.ask('placeOrders', ms)).p50,
    );
    const show = (micros) => `${(median(micros) / 1_000).toFixed(1)} ms`;
    row('an order with a schedule', {
      figure: show(ours),
      baseline: `pg-boss: ${show(theirs)}`,
      ...ratioOf(ours, theirs),
      atMost: 1.1,
    });
  });
}
