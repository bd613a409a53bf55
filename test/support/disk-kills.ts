/** R1 to R3 with real processes: all nodes are killed under load, again and again. */
import type { DiskCluster, DiskNode } from './disk-cluster.js';
import { until } from './until.js';

const ORDERS = ['012', '210', '102', '021', '201', '120'];
const KINDS = ['key', 'count', 'lock', 'term'] as const;

/** The last start only checks what the last kill has left. */
export async function expectNoLossInKills(cluster: DiskCluster, kills: number): Promise<void> {
  for (let round = 0; round <= kills; round++) {
    await work(cluster, await startInOrder(cluster, round), round);
  }
  const ticks = new Set(cluster.noted('tick').map(Number));
  expect(ticks.size).toBe(Math.max(...ticks) - Math.min(...ticks) + 1);
  const counts = cluster.noted('count');
  expect(new Set(counts).size).toBe(counts.length);
}

/** A majority must have all acknowledged writes before the last node starts. */
async function startInOrder(cluster: DiskCluster, round: number): Promise<readonly DiskNode[]> {
  const places = Array.from(ORDERS[round % ORDERS.length] ?? '', Number).filter(
    (place) => place < cluster.size,
  );
  if (round === 0) return cluster.startAll(...places);
  const nodes: DiskNode[] = [];
  for (const place of places) {
    nodes.push(await cluster.start(place).reaches({}));
    if (2 * nodes.length <= cluster.size) continue;
    for (const node of nodes) {
      await node.reaches({ ready: true });
      expect(await node.ask('missing', cluster.noted('key'))).toEqual([]);
      expect((await node.state()).warnings.filter((code) => /LOST|DISK|INCOMPLETE/.test(code))).toEqual([]);
    }
  }
  return nodes;
}

/** Each count and each token must be greater than all before the last kill. */
async function work(cluster: DiskCluster, nodes: readonly DiskNode[], round: number): Promise<void> {
  const before = KINDS.map((kind) => ({ kind, values: cluster.noted(kind) }));
  const second = Date.now() / 1_000;
  await Promise.all(nodes.map((node, at) => node.ask('load', `${round}-${at}`)));
  await until('the job has caught up', () => Number(cluster.noted('tick').at(-1)) >= second);
  for (const { kind, values } of before)
    await until(
      `more of ${kind} in round ${round}`,
      () => cluster.noted(kind).length > values.length + 5 + round,
    );
  await cluster.kill();
  for (const { kind, values } of before.slice(1)) {
    const greatest = values.reduce((most, value) => Math.max(most, Number(value)), 0);
    const added = cluster.noted(kind).slice(values.length);
    expect([kind, added.filter((value) => !(Number(value) > greatest))]).toEqual([kind, []]);
  }
}
