/** A process that ends by itself hands the lead over, and no longer leads when it says so (G10, L1). */
import { text } from 'node:stream/consumers';
import { ENGINES } from '../../system/engines/engines.js';
import { forkNodes } from '../../support/fork-nodes.js';
import type { ProcessDriver } from '../../support/process-driver.js';
import { until } from '../../support/until.js';

interface State {
  readonly leads: boolean;
  readonly size: number;
  readonly state: string;
  readonly reasons: readonly string[];
}

const LEASE_MS = 5_000;
/** No lease that was renewed on time expires sooner after a crash. */
const EXPIRY_MS = 3_000;

let nodes: readonly ProcessDriver[] = [];
afterEach(() => Promise.all(nodes.map((node) => node.end())));

async function findLeader(among: readonly ProcessDriver[]): Promise<ProcessDriver | undefined> {
  const states = await Promise.all(among.map((node) => node.ask<State>('state')));
  if (states.some(({ size }) => size !== among.length)) return undefined;
  return among[states.findIndex(({ leads }) => leads)];
}

/** Returns the other nodes, and the time until one of them leads. */
async function endLeader(among: readonly ProcessDriver[], how: string) {
  await until('all are green', async () =>
    (await Promise.all(among.map((node) => node.ask<State>('state')))).every(
      ({ state }) => state === 'green',
    ),
  );
  const leader = await until('a node leads', () => findLeader(among));
  const others = among.filter((node) => node !== leader);
  const lastWords = leader.process.stdout && text(leader.process.stdout);
  const since = performance.now();
  await expect(leader.ask(how)).rejects.toThrow('the process has ended');
  const next = await until('another node leads', () => findLeader(others));
  const tookMs = performance.now() - since;
  expect((await next.ask<State>('state')).reasons.at(-1)).toBe('failed');
  return { others, tookMs, lastWords: await lastWords };
}

it('replaces the leader of a mesh before its lease ends', async () => {
  const OPTIONS = JSON.stringify({ leadership: { leaseMs: LEASE_MS } });
  nodes = await forkNodes('exiting-node.mjs', ['a', 'b', 'c'], { OPTIONS });
  const { tookMs, lastWords } = await endLeader(nodes, 'reject');
  expect(lastWords).toBe('leads: false');
  expect(tookMs).toBeLessThan(EXPIRY_MS);
}, 60_000);

for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL' || name === 'Redis'))
  engine.describe(engine.name, () => {
    it('replaces the leader before its lease ends, but not twice in a minute', async () => {
      const server = await engine.start();
      try {
        nodes = await forkNodes('exiting-node.mjs', ['a', 'b', 'c'], {
          CLUSTER_ENGINE: engine.urlAt(server.port),
        });
        const first = await endLeader(nodes, 'throw');
        expect(first.lastWords).toBe('leads: false');
        expect(first.tookMs).toBeLessThan(EXPIRY_MS);
        expect((await endLeader(first.others, 'exit')).tookMs).toBeGreaterThan(EXPIRY_MS);
      } finally {
        await server.close();
      }
    }, 60_000);
  });
