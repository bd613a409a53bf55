/**
 * A busy management API does not slow down the cluster: with a thousand requests per second, probes are as
 * fast as before.
 */
import { Agent, request } from 'node:http';
import { DemoCluster } from '../../support/demo-cluster.js';
import { DemoNode } from '../../support/demo-node.js';
import { quantile, until } from '../../support/until.js';

const TOKEN = 'load-token';
const PER_SECOND = 1_000;
const SECONDS = 4;
const ROUNDS = 3;
/** Interval of the probes, in milliseconds. Short, to get enough samples for the 99th percentile. */
const PROBE_MS = 20;

describe('a node with a thousand management requests per second', () => {
  let cluster: DemoCluster;
  /**
   * A node in another cluster. Requests to it cause the same load on this machine, but not in the tested
   * cluster.
   */
  let stranger: DemoNode;

  beforeEach(async () => {
    const env = { CLUSTER_MANAGEMENT_TOKEN: TOKEN };
    cluster = await DemoCluster.start(3, {
      ...env,
      CLUSTER_MEMBERSHIP_PROBE_INTERVAL_MS: String(PROBE_MS),
      CLUSTER_MEMBERSHIP_PROBE_TIMEOUT_MS: String(PROBE_MS / 2),
    });
    stranger = DemoNode.start('stranger@test', await DemoCluster.environment(1, env));
    await stranger.listening();
  });
  afterEach(async () => {
    await stranger.end('SIGKILL');
    await cluster.stop();
  });

  it('probes as fast as with the same load on another process', async () => {
    const asked = cluster.node('n1@test');
    const nodes = [...cluster.nodes.values()];
    const p99s = { idle: [] as number[], elsewhere: [] as number[], here: [] as number[] };
    let answered = 0;
    for (let round = 0; round < ROUNDS; round++) {
      p99s.idle.push(await probesDuring(nodes, () => pause(SECONDS * 1_000)));
      p99s.elsewhere.push(await probesDuring(nodes, () => load(stranger)));
      p99s.here.push(
        await probesDuring(nodes, async () => {
          answered += await load(asked);
        }),
      );
    }
    const perSecond = Math.round(answered / SECONDS / ROUNDS);
    console.log(`p99 of probes, ms: ${JSON.stringify(p99s)}; ${perSecond} answers per second`);
    expect(perSecond).toBeGreaterThan(0.8 * PER_SECOND);
    const [idle, elsewhere, here] = [p99s.idle, p99s.elsewhere, p99s.here].map((all) => quantile(all, 0.5));
    // Nodes and load share the cores of this machine. The comparison removes that effect.
    expect(here).toBeLessThanOrEqual(2 * Math.max(idle ?? 0, elsewhere ?? 0));
    await cluster.settled();
  });
});

/** 99th percentile of the round-trip times of these nodes' probes during the function, in milliseconds. */
async function probesDuring(nodes: readonly DemoNode[], act: () => Promise<unknown>): Promise<number> {
  const before = await Promise.all(nodes.map(buckets));
  await act();
  const after = await Promise.all(nodes.map(buckets));
  const bounds = [...(after[0]?.keys() ?? [])];
  const sum = (all: readonly Map<number, number>[], bound: number) =>
    all.reduce((total, found) => total + (found.get(bound) ?? 0), 0);
  const counts = bounds.map((bound) => sum(after, bound) - sum(before, bound));
  const total = counts.at(-1) ?? 0;
  expect(total).toBeGreaterThan(nodes.length * 100);
  // Interpolates within the bucket, like Prometheus.
  const rank = 0.99 * total;
  const at = counts.findIndex((count) => count >= rank);
  const [from, below] = at === 0 ? [0, 0] : [bounds[at - 1] ?? 0, counts[at - 1] ?? 0];
  const share = (rank - below) / ((counts[at] ?? 0) - below);
  const to = Math.min(bounds[at] ?? Infinity, 2 * from);
  return Math.round(1e6 * (from + (to - from) * share)) / 1e3;
}

async function buckets(node: DemoNode): Promise<Map<number, number>> {
  const text = await (await node.fetch('/metrics')).text();
  const found = text.matchAll(/^cluster_probe_seconds_bucket\{le="([^"]+)"\} (\d+)$/gm);
  return new Map([...found].map(([, le, count]) => [le === '+Inf' ? Infinity : Number(le), Number(count)]));
}

/** Sends requests at a constant rate. Resolves with the number of responses with status 200. */
async function load(node: DemoNode): Promise<number> {
  const agent = new Agent({ keepAlive: true, maxSockets: 50 });
  const { hostname, port } = new URL(node.address('/'));
  let sent = 0;
  let over = 0;
  let answered = 0;
  const ask = () => {
    sent++;
    const call = request(
      { hostname, port, path: '/cluster', agent, headers: { authorization: `Bearer ${TOKEN}` } },
      (response) => {
        response.resume();
        response.once('end', () => {
          over++;
          if (response.statusCode === 200) answered++;
        });
      },
    );
    call.once('error', () => over++);
    call.end();
  };
  const begin = Date.now();
  await until('everything was sent', () => {
    const due = Math.min(SECONDS * PER_SECOND, ((Date.now() - begin) * PER_SECOND) / 1_000);
    while (sent < due) ask();
    return sent >= SECONDS * PER_SECOND;
  });
  await until('everything was answered', () => over >= sent);
  agent.destroy();
  return answered;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
