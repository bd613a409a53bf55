/**
 * A test with a malicious node that knows the secret, and sends any frame that the codec can encode. The other nodes must stay alive,
 * and recover within 20 s after it has gone, without a restart (W5, W7).
 */
import { randomInt } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DemoCluster } from '../demo-cluster.js';
import type { DemoNode } from '../demo-node.js';
import { until, withRoom } from '../until.js';

const MALICIOUS_NODE = join(__dirname, 'node.mjs');
const RESULTS = join(__dirname, '../../../test-results');
const TOKEN = 'a-token-of-the-fuzzer';
const HONEST = ['n1', 'n2', 'n3'];

const seed = Number(process.env['FUZZ_SEED'] ?? randomInt(2 ** 31));
/** Duration of one attack. */
const ROUND_MS = 12_000;
const RECOVERY_MS = withRoom(20_000);
/** Maximum heap of a node. A node that needs more ends, and the test fails. */
const HEAP_MB_MAX = 256;
const RSS_MB_MAX = 512;
/** Maximum number of lines that a node may log per attack. */
const LINES_MAX = 300;

/** Calls the management API. Rejects if the call fails. */
async function call<T>(node: DemoNode, path: string, init: RequestInit = {}): Promise<T> {
  const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
  const response = await node.fetch(path, { ...init, headers });
  if (!response.ok) throw new Error(`${node.name}: ${path}: ${response.status} ${await response.text()}`);
  return (await response.json()) as T;
}

const write = (node: DemoNode, key: string, ack: string): Promise<unknown> =>
  call(node, `/cluster/keys/${key}?ack=${ack}`, { method: 'PUT', body: JSON.stringify({ by: node.name }) });

/** Replaces an entry on condition that it has not changed. Resolves with the new revision as a tag. */
async function replace(node: DemoNode, key: string): Promise<string> {
  const put = (condition: Record<string, string>): Promise<Response> =>
    node.fetch(`/cluster/keys/${key}`, {
      method: 'PUT',
      headers: { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json', ...condition },
      body: JSON.stringify(node.name),
    });
  const created = await put({ 'if-none-match': '*' });
  const tag = created.headers.get('etag') ?? '';
  const response = created.status === 412 && tag !== '' ? await put({ 'if-match': tag }) : created;
  if (!response.ok) throw new Error(`${node.name}: ${key}: ${response.status} ${await response.text()}`);
  return response.headers.get('etag') ?? '';
}

/** K1: a conditional write works on every node, and all of them get the last one. */
async function testConditions(nodes: readonly DemoNode[], key: string): Promise<void> {
  const tags: string[] = [];
  for (const node of nodes)
    tags.push(await until(`${node.name} writes with a condition`, () => replace(node, key), RECOVERY_MS));
  expect(new Set(tags).size).toBe(nodes.length);
  const last = nodes.at(-1)?.name;
  await until(
    `all nodes have the value of ${last}`,
    async () => {
      const copies = await Promise.all(
        nodes.map((node) => call<Record<string, string>>(node, '/demo/seats')),
      );
      if (copies.every((copy) => copy[key] === last)) return true;
      throw new Error(JSON.stringify(copies.map((copy) => copy[key])));
    },
    RECOVERY_MS,
  );
}

/** The entries that were written after an attack. Older keys may differ until they are written again. */
async function content(node: DemoNode): Promise<ReadonlyMap<string, string>> {
  const { keys } = await call<{ keys: string[] }>(node, '/cluster/keys?limit=1000&prefix=after-');
  const read = async (key: string): Promise<string> =>
    JSON.stringify(await call(node, `/cluster/keys/${key}`));
  return new Map(await Promise.all(keys.map(async (key) => [key, await read(key)] as const)));
}

/** Resolves with true if all nodes have the same entries. Rejects with the differences otherwise. */
async function areEqual(nodes: readonly DemoNode[]): Promise<boolean> {
  const all = await Promise.all(nodes.map(content));
  const keys = new Set(all.flatMap((entries) => [...entries.keys()]));
  const unequal = [...keys].filter((key) => new Set(all.map((entries) => entries.get(key))).size > 1);
  if (unequal.length === 0) return true;
  throw new Error(
    unequal.map((key) => JSON.stringify([key, ...all.map((entries) => entries.get(key))])).join('; '),
  );
}

/** Memory of a node's process, in megabytes. */
function rssMb({ process: { pid } }: DemoNode): number {
  const [, kb = '0'] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Number(kb) / 1024;
}

/** Resolves with true if all nodes agree on one leader, and see only each other. Rejects with their views otherwise. */
async function hasRecovered(nodes: readonly DemoNode[]): Promise<boolean> {
  const all = await Promise.all(nodes.map((node) => node.status()));
  const seen = all.map(({ state, leader, nodes: members }) => ({
    state,
    leader: leader?.node,
    up: members.flatMap(({ name, status }) => (status === 'up' ? name : [])).sort(),
  }));
  const leader = seen[0]?.leader;
  const expected = { state: 'green', leader, up: HONEST };
  if (leader !== undefined && seen.every((one) => JSON.stringify(one) === JSON.stringify(expected)))
    return true;
  throw new Error(JSON.stringify(seen));
}

/** Makes the call that the log of a node asks for if voters are missing. Resolves with true if a node has accepted it. */
async function recoverVoters(nodes: readonly DemoNode[]): Promise<boolean> {
  for (const node of nodes) {
    const body = node.log
      .findLast((line) => line.includes('(CLUSTER_MAJORITY_LOST)'))
      ?.match(/{"ended":.*}/)?.[0];
    const recovery = body && call(node, '/cluster/recover', { method: 'POST', body });
    if (recovery && (await recovery.catch(() => undefined))) return true;
  }
  return false;
}

/** Starts a malicious node, and uses the cluster until the attack is over. */
async function attack(
  cluster: DemoCluster,
  nodes: readonly DemoNode[],
  round: number,
  frames: string,
): Promise<void> {
  const env = {
    CLUSTER_THREAD: 'main',
    FUZZ_SEED: String(seed + round),
    FUZZ_FRAMES: frames,
    NODE_OPTIONS: '',
  };
  const malicious = cluster.add(`malicious-${round}`, env, MALICIOUS_NODE);
  await malicious.listening();
  const end = Date.now() + ROUND_MS;
  // These calls may wait for a leader, so they do not delay the others.
  const conditional = (async () => {
    for (let turn = 0; Date.now() < end; turn++)
      await replace([...nodes, malicious][turn % 4] ?? malicious, `seat:${turn % 20}`).catch(() => undefined);
  })();
  for (let turn = 0; Date.now() < end; turn++) {
    const writer = [...nodes, malicious][turn % 4] ?? malicious;
    // Calls may fail while the malicious node is there. The second call makes nodes ask each other.
    await write(writer, `key-${turn % 50}`, 'local').catch(() => undefined);
    if (turn % 10 === 0) await call(malicious, '/cluster/nodes/n1').catch(() => undefined);
    for (const node of nodes)
      expect({ node: node.name, isRunning: node.isRunning }).toMatchObject({ isRunning: true });
  }
  await conditional;
  // Only the first one crashes. After several crashes, the others may need a restart (docs/mesh/security.md).
  if (round > 0) {
    malicious.signal('SIGTERM');
    await until('the malicious node has left', () => !malicious.isRunning, 3_000).catch(() => undefined);
  }
  await malicious.end('SIGKILL');
  cluster.nodes.delete(malicious.name);
}

/** Defines the test. `FUZZ_SEED=7` repeats the choices of a run, and `FUZZ_SECONDS=60` changes its duration. */
export function testsMaliciousNode(defaultSeconds: number): void {
  const seconds = Number(process.env['FUZZ_SECONDS'] ?? defaultSeconds);
  it(
    `W5, W7: other nodes survive a malicious node, and recover within 20 s after it has gone (seed ${seed})`,
    async () => {
      mkdirSync(RESULTS, { recursive: true });
      const frames = join(RESULTS, `fuzz-${seed}.frames`);
      const cluster = DemoCluster.of(
        await DemoCluster.environment(3, {
          CLUSTER_MANAGEMENT_TOKEN: TOKEN,
          // Nodes cannot be blocked or halted from outside.
          DEMO_CHAOS: '0',
          NODE_OPTIONS: `--max-old-space-size=${HEAP_MB_MAX}`,
        }),
      );
      try {
        const nodes = HONEST.map((name) => cluster.add(name));
        await cluster.settled();
        const end = Date.now() + seconds * 1_000;
        for (let round = 0; Date.now() < end; round++) {
          const logged = nodes.map(({ log }) => log.length);
          await attack(cluster, nodes, round, frames);
          const awaitAgreement = (): Promise<unknown> =>
            until(
              'the others agree on one leader and on the members',
              () => hasRecovered(nodes),
              RECOVERY_MS,
            );
          // A leader can falsify the list of voters. Only an operator knows that those voters have ended (docs/mesh/security.md).
          await awaitAgreement().catch(async (error: unknown) => {
            if (!(await recoverVoters(nodes))) throw error;
            await awaitAgreement();
          });
          for (const node of nodes) await write(node, `after-${node.name}`, 'all');
          await until('their stores are equal', () => areEqual(nodes), RECOVERY_MS);
          await testConditions(nodes, `seat:after-${round}`);
          for (const [at, node] of nodes.entries()) {
            const lines = node.log.slice(logged[at]);
            expect(lines.filter((line) => /control plane failed|TypeError|INVARIANT/.test(line))).toEqual([]);
            expect(lines.length).toBeLessThan(LINES_MAX);
            expect(rssMb(node)).toBeLessThan(RSS_MB_MAX);
          }
        }
        rmSync(frames, { force: true });
        rmSync(`${frames}.before`, { force: true });
      } catch (cause) {
        const logs = [...cluster.nodes.values()].map(({ name, log }) => `== ${name}\n${log.join('\n')}\n`);
        writeFileSync(`${frames}.log`, logs.join(''));
        // A CI service may keep only the output.
        const ends = [...cluster.nodes.values()].flatMap(({ name, log }) => [
          `== ${name}`,
          ...log.slice(-10),
        ]);
        const hint = `FUZZ_SEED=${seed} repeats the choices; its frames and the logs are in ${frames}*`;
        throw new Error([hint, ...ends].join('\n'), { cause });
      } finally {
        await cluster.stop();
      }
    },
    (seconds + 240) * 2_000,
  );
}
