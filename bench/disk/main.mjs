// Nodes with disks: synced writes beside etcd and Redis, and a start from disk beside a join. All files are in the temporary
// folder, so TMPDIR chooses the disk.
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { prepareSqlite } from '../../scripts/sqlite.mjs';
import { k, median, ms as showMs } from '../figures.mjs';
import { writeLoad } from '../load.mjs';
import { startEtcd } from '../peers/etcd.mjs';
import { installPackages } from '../peers/install.mjs';
import { startRedis } from '../peers/redis.mjs';
import { inSync, Processes, until } from '../processes.mjs';
import { inTurns, ratioOf, unitOf } from '../turns.mjs';

const PEER = fileURLToPath(new URL('../store/peer.mjs', import.meta.url));
const STARTING = fileURLToPath(new URL('starting-node.mjs', import.meta.url));
const PEERS = [
  { system: 'etcd', title: 'etcd', atMost: 0.2, open: (owned, folder) => startEtcd(owned, folder()) },
  { system: 'redis', title: 'Redis with appendfsync always', atMost: 1, open: startSyncedRedis },
];

export async function benchDisk(options, row) {
  if (!prepareSqlite()) return;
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
  const [ours] = await processes.cluster(3, { CLUSTER_STORE_DIRECTORY: folder() });
  const [memory] = await processes.cluster(3);
  const measure = (nodes, act, lanes) =>
    inTurns(nodes, quick, (node, ms) => node.ask(act, { lanes, ms }).then(unitOf(lanes).figureOf));
  const [micros, rate] = [1, 64].map((lanes) => (figures) => unitOf(lanes).show(median(figures)));

  const [one, inMemory, bare] = await measure([ours, memory, bareCommits(folder())], 'write', 1);
  const sums = bare.map((each, round) => each + inMemory[round]);
  row('one write to three disks', {
    figure: micros(one),
    baseline: `one SQLite commit and a write in memory: ${micros(sums)}`,
    ...ratioOf(one, sums),
    atMost: 1.5,
  });
  const [lock, lockInMemory] = await measure([ours, memory], 'lock', 1);
  row('one lock with disks', {
    figure: micros(lock),
    baseline: `in memory: ${micros(lockInMemory)}`,
    ...ratioOf(lock, lockInMemory),
  });

  installPackages(['ioredis@5', 'etcd3@1']);
  const others = [{ title: 'memory', node: memory }];
  for (const { system, open, ...peer } of PEERS) {
    const server = await open(processes.servers, folder);
    if (server)
      others.push({
        ...peer,
        node: await processes.start(PEER, { BENCH_SERVER: server, BENCH_SYSTEM: system }),
      });
  }
  const [own, ...theirs] = await measure([ours, ...others.map(({ node }) => node)], 'write', 64);
  for (const [at, { title, atMost }] of others.entries())
    row(`writes to disks, 64 in flight, beside ${title.split(' ')[0]}`, {
      figure: rate(own),
      baseline: `${title}: ${rate(theirs[at])}`,
      ...ratioOf(theirs[at], own),
      atMost,
    });
}

async function startSyncedRedis(owned, folder) {
  const start = (...more) =>
    startRedis(owned, '--dir', folder(), '--appendonly', 'yes', '--appendfsync', 'always', ...more);
  const url = await start();
  if (url) await Promise.all([1, 2].map(() => start('--replicaof', '127.0.0.1', new URL(url).port)));
  return url;
}

function bareCommits(folder) {
  const Database =
    process.getBuiltinModule('node:sqlite')?.DatabaseSync ?? createRequire(import.meta.url)('better-sqlite3');
  const database = new Database(join(folder, 'bare.db'));
  database.exec(
    'PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON',
  );
  database.exec('CREATE TABLE rows (key TEXT PRIMARY KEY, value TEXT)');
  const put = database.prepare('REPLACE INTO rows VALUES (?, ?)');
  return { ask: (_, load) => writeLoad((key, value) => put.run(key, value), load) };
}

/** A third node starts beside two that run: with its directory, or without a disk. */
async function starts(processes, folder, { quick }, row) {
  const count = quick ? 100_000 : 1_000_000;
  const results = [];
  for (const settings of [{ CLUSTER_STORE_DIRECTORY: folder() }, {}]) {
    const nodes = await processes.cluster(3, settings);
    await nodes[0].ask('fill', { count, prefix: 'join-' });
    await inSync(nodes);
    const rounds = [];
    for (let third = nodes[2]; rounds.length < 3; rounds.push(third.hello)) {
      third.child.kill('SIGKILL');
      await until(async () => (await nodes[0].ask('state')).up === 2);
      third = await processes.start(STARTING, third.env);
      if (third.hello.size < count) throw new Error(`ready with ${third.hello.size} of ${count} keys`);
    }
    results.push(rounds);
    processes.end();
  }
  for (const [what, field, show, atMost] of [
    [`start from disk with ${k(count)} keys`, 'ms', showMs, 1],
    ['processor time of that start', 'cpuMs', showMs],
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
