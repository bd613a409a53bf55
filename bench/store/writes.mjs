// Acknowledged writes of one client: beside the baseline and other systems, and in clusters of several sizes.
import { fileURLToPath } from 'node:url';
import { k, median } from '../figures.mjs';
import { storePeers } from '../peers/index.mjs';
import { cpuMicros, Processes } from '../processes.mjs';
import { inTurns, ratioOf, unitOf } from '../turns.mjs';

const PEER = fileURLToPath(new URL('peer.mjs', import.meta.url));

const LOADS = [
  { lanes: 64, what: 'writes, 64 in flight', bound: { atLeast: 0.8 } },
  { lanes: 1, what: 'one write, p50', bound: { atMost: 1.2 } },
  { lanes: 64, bytes: 1_024, what: 'writes of 1 KiB, 64 in flight', bound: { atLeast: 0.8 } },
  { lanes: 64, bytes: 16_384, what: 'writes of 16 KiB, 64 in flight', bound: { atLeast: 0.8 } },
];

/** All systems have three nodes. */
export function compareWrites({ quick, peers: withPeers }, row) {
  return Processes.using(async (processes) => {
    const [ours] = await processes.cluster(3);
    const [plain] = await processes.cluster(3, { CLUSTER_SECRET: '', CLUSTER_INSECURE: 'true' });
    const others = [{ title: 'nest-cluster without TLS', node: plain }];
    for (const { system, title, env } of withPeers ? await storePeers(processes.servers) : [])
      others.push({ title, node: await processes.start(PEER, { ...env, BENCH_SYSTEM: system }) });
    const nodes = [await processes.baseline(), ours, ...others.map(({ node }) => node)];
    for (const { lanes, bytes, what, bound } of LOADS) {
      const { figureOf, show } = unitOf(lanes);
      const [baseline, own, ...theirs] = await inTurns(nodes, quick, (node, ms) =>
        node.ask('write', { lanes, ms, bytes }).then(figureOf),
      );
      row(what, {
        figure: show(median(own)),
        baseline: show(median(baseline)),
        ...ratioOf(own, baseline),
        ...bound,
      });
      for (const [index, figures] of theirs.entries())
        row(`  ${others[index].title}`, { figure: show(median(figures)), ...ratioOf(figures, own) });
    }
  });
}

/** Processor time of all processes for each write of one node. */
export async function compareSizes({ quick }, row) {
  for (const size of [3, 5, 7, 10])
    await Processes.using(async (processes) => {
      const nodes = await processes.cluster(size);
      await nodes[0].ask('write', { lanes: 64, ms: 1_500 * size });
      const before = await cpuMicros(nodes);
      const { count, perSecond } = await nodes[0].ask('write', { lanes: 64, ms: quick ? 1_000 : 5_000 });
      const micros = ((await cpuMicros(nodes)) - before) / count;
      row(`writes with ${size} nodes`, {
        figure: `${k(perSecond)}/s, ${micros.toFixed(1)} µs CPU`,
      });
    });
}
