// Nodes with disks: synced writes beside etcd and Redis, and a start from disk beside a join. All files are in the temporary
// folder, so TMPDIR chooses the disk.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cellsOf, costsOf } from '../costs/compare.mjs';
import { canMeasure } from '../costs/systems.mjs';
import { k, median, micros, ms as showMs } from '../figures.mjs';
import { startEtcd } from '../peers/etcd.mjs';
import { installPackages } from '../peers/install.mjs';
import { startRedis } from '../peers/redis.mjs';
import { inSync, Processes, until } from '../processes.mjs';
import { systemMicros } from '../processor-time.mjs';
import { inTurns, ratioOf, unitOf } from '../turns.mjs';

const PEER = fileURLToPath(new URL('../store/peer.mjs', import.meta.url));
const STARTING = fileURLToPath(new URL('starting-node.mjs', import.meta.url));
const FLOOR = fileURLToPath(new URL('floor-node.mjs', import.meta.url));
const PEERS = [
  { system: 'etcd', title: 'etcd', atMost: 0.2, open: (owned, folder) => startEtcd(owned, folder()) },
  { system: 'redis', title: 'Redis with appendfsync always', atMost: 1, open: startSyncedRedis },
];

export async function benchDisk(options, row) {
  if (!canMeasure()) return;
  const root = mkdtempSync(join(tmpdir(), 'nest-cluster-bench-'));
  const folder = () => mkdtempSync(join(root, 'data-'));
  try {
    for (const part of [writes, starts])
      if (options.only.test(part.name))
        await Processes.using((processes) => part(processes, folder, options, row));
  } finally {
    rmSync(root, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** All systems have three nodes. */
async function writes(processes, folder, { quick }, row) {
  const nodes = await processes.cluster(3, { CLUSTER_STORE_DIRECTORY: folder() });
  const [ours] = nodes;
  await singleWrites([await processes.bareNodes(3, FLOOR, { BENCH_FOLDER: folder() }), nodes], row);

  const [memory] = await processes.cluster(3);
  const { figureOf, show } = unitOf(64);
  const rate = (figures) => show(median(figures));
  installPackages();
  const others = [{ title: 'memory', node: memory }];
  for (const { system, open, ...peer } of PEERS) {
    const server = await open(processes.servers, folder);
    if (server)
      others.push({
        ...peer,
        node: await processes.start(PEER, { BENCH_SERVER: server, BENCH_SYSTEM: system }),
      });
  }
  const [own, ...theirs] = await inTurns([ours, ...others.map(({ node }) => node)], quick, (node, ms) =>
    node.ask('write', { lanes: 64, ms }).then(figureOf),
  );
  for (const [at, { title, atMost }] of others.entries())
    row(`writes to disks, 64 in flight, beside ${title.split(' ')[0]}`, {
      figure: rate(own),
      baseline: `${title}: ${rate(theirs[at])}`,
      ...ratioOf(theirs[at], own),
      atMost,
    });
}

/** An application that writes seldom runs cold code, so the first writes have a row of their own. */
async function singleWrites(groups, row) {
  const title = 'three bare commits';
  const systems = groups.map((nodes) => ({ nodes }));
  const write =
    (count) =>
    ({ nodes: [writer] }) =>
      writer.ask('write', { lanes: 1, count });
  const costOf = (rounds) => median(rounds.map(({ p50 }) => p50));
  const wait = { costOf, show: (rounds) => micros(costOf(rounds)) };
  const cold = await costsOf(systems, { warmUpRounds: 0 }, write(20));
  const warm = await costsOf(systems, { warmUpRounds: 25 }, write(400));
  row('write, one at a time', { ...cellsOf(title, warm), atMost: 2.8 });
  row('wait for that write', cellsOf(title, warm, wait));
  row('wait for each of the first 300 writes', cellsOf(title, cold, wait));
}

async function startSyncedRedis(owned, folder) {
  const start = (...more) =>
    startRedis(owned, '--dir', folder(), '--appendonly', 'yes', '--appendfsync', 'always', ...more);
  const url = await start();
  if (url) await Promise.all([1, 2].map(() => start('--replicaof', '127.0.0.1', new URL(url).port)));
  return url;
}

/** A third node starts beside two that run: with its directory, or without a disk. */
async function starts(processes, folder, { quick }, row) {
  const count = quick ? 200_000 : 1_000_000;
  const clusters = [];
  for (const settings of [{ CLUSTER_STORE_DIRECTORY: folder() }, {}]) {
    const nodes = await processes.cluster(3, settings);
    await nodes[0].ask('fill', { count, prefix: 'join-' });
    await inSync(nodes);
    clusters.push(nodes);
  }
  const results = clusters.map(() => []);
  for (let round = 0; round < 5; round++)
    for (const [at, nodes] of clusters.entries())
      results[at].push(await restartLast(processes, nodes, count));
  for (const [what, field, show, atMost] of [
    [`wait for a start from disk with ${k(count)} keys`, 'ms', showMs],
    ['processor time of that start, on all nodes', 'cpuMs', showMs, 1],
    ['most memory during that start', 'mb', (mb) => `${Math.round(mb)} MB`, 1.2],
  ]) {
    const [own, joined] = results.map((rounds) => rounds.map((round) => round[field]));
    row(what, {
      figure: show(median(own)),
      baseline: `join over the network: ${show(median(joined))}`,
      ...ratioOf(own, joined),
      atMost,
    });
  }
}

/** The peers send the keys of a join, so their processor time counts. */
async function restartLast(processes, nodes, count) {
  const { child, env } = nodes.pop();
  child.kill('SIGKILL');
  await until(async () => (await nodes[0].ask('state')).up === 2);
  const started = await processes.start(STARTING, env);
  const before = systemMicros({ nodes });
  const result = await started.ask('start');
  const peersMs = (systemMicros({ nodes }) - before) / 1_000;
  if (result.size < count) throw new Error(`ready with ${result.size} of ${count} keys`);
  nodes.push(started);
  return { ...result, cpuMs: result.cpuMs + peersMs };
}
