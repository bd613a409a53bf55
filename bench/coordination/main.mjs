// Measures conditional writes and locks between three processes on this machine. The calls come from a node that does not lead.
import { fileURLToPath } from 'node:url';
import { median } from '../figures.mjs';
import { coordinationPeers } from '../peers/index.mjs';
import { Processes, until } from '../processes.mjs';
import { inTurns, ratioOf, unitOf } from '../turns.mjs';

const PEER = fileURLToPath(new URL('peer.mjs', import.meta.url));

const MEASURES = [
  { what: 'conditional write, one in flight, p50', act: 'writeIf', lanes: 1 },
  { what: 'conditional writes, 64 in flight', act: 'writeIf', lanes: 64 },
  { what: 'free lock, one in flight, p50', act: 'lock', lanes: 1 },
  { what: 'free locks, 64 in flight', act: 'lock', lanes: 64 },
];

/** @param row prints one line: what, figure, baseline, ratio, what it should be, whether it is */
export async function benchCoordination({ quick, peers: withPeers }, row) {
  await Processes.using(async (processes) => {
    const nodes = await processes.cluster(3);
    await until(async () => (await Promise.all(nodes.map((node) => node.ask('isLeader')))).includes(true));
    const leading = await Promise.all(nodes.map((node) => node.ask('isLeader')));
    const systems = [{ title: 'nest-cluster', client: nodes[leading.indexOf(false)] }];
    for (const { system, title, env } of withPeers ? await coordinationPeers(processes.servers) : [])
      systems.push({ title, client: await processes.start(PEER, { ...env, BENCH_SYSTEM: system }) });
    for (const { what, act, lanes } of MEASURES) {
      const { figureOf, show } = unitOf(lanes);
      const [ours, ...others] = await inTurns(systems, quick, ({ client }, ms) =>
        client.ask(act, { lanes, ms }).then(figureOf),
      );
      row(what, {
        figure: show(median(ours)),
      });
      for (const [index, figures] of others.entries())
        row(`  ${systems[index + 1].title}`, { figure: show(median(figures)), ...ratioOf(figures, ours) });
    }
  });
}
