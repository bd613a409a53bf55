/** Messages between real processes, some of which are blocked or killed (B1 to B3). */
import { randomBytes } from 'node:crypto';
import { fork } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { freePort } from '../../support/free-port.js';
import { programAt } from '../../support/program-at.js';
import { green, StoreDriver } from '../../support/store-driver.js';
import { quantile, until, withRoom } from '../../support/until.js';

interface Heard {
  readonly heard: Readonly<Record<string, { readonly count: number; readonly disordered: number }>>;
  readonly missed: Readonly<Record<string, number>>;
  readonly aborted: readonly string[];
  readonly downs: readonly string[];
}

interface Ended {
  readonly ends: readonly string[];
  readonly at: number;
}

interface Published {
  readonly ms: number;
  readonly grownBytes: number;
  readonly dropped: number;
}

const BUS_NODE = programAt(join(__dirname, '../../programs/bus-node.mjs'));
const NAMES = ['a@bus', 'b@bus', 'c@bus'] as const;
/** Measurements with and without load take turns of this length. */
const SLICE_MS = 250;
const TURNS = 40;

describe('messages between processes', () => {
  let nodes: StoreDriver[];
  let env: Readonly<Record<string, string>>;
  /** Ids and tokens of executed requests to the leader. */
  const ran: { readonly id: string; readonly token: number }[] = [];

  function start(name: string): StoreDriver {
    const child = fork(BUS_NODE, [], { silent: true, env: { ...env, CLUSTER_NODE_NAME: name } });
    child.on('message', (message: { readonly ran?: string; readonly token?: number }) => {
      if (message.ran !== undefined) ran.push({ id: message.ran, token: message.token ?? 0 });
    });
    return new StoreDriver(child);
  }

  function cast(): [StoreDriver, StoreDriver, StoreDriver] {
    const [a, b, c] = nodes;
    if (a === undefined || b === undefined || c === undefined) throw new Error('three nodes are needed');
    return [a, b, c];
  }

  beforeAll(async () => {
    env = {
      PATH: process.env['PATH'] ?? '',
      CLUSTER_STRATEGY: 'gossip',
      CLUSTER_SECRET: randomBytes(16).toString('hex'),
      CLUSTER_SIZE: '3',
      CLUSTER_BIND: '127.0.0.1',
      CLUSTER_GOSSIP_INTERFACE: '127.0.0.1',
      CLUSTER_GOSSIP_PORT: String(await freePort()),
    };
    nodes = NAMES.map(start);
    await green(nodes);
  });

  afterAll(() => Promise.all(nodes.map((node) => node.end())));

  it('end with an error that describes what happened on the other node (B2)', async () => {
    const [a, b] = cast();
    const end = async (topic: string) =>
      (await a.ask<Ended>('requests', 'b@bus', topic, 1, topic === 'hang' ? 100 : 5_000)).ends[0];
    expect(await end('fail')).toBe('CLUSTER_HANDLER_FAILED PRICE_UNKNOWN');
    expect(await end('odd')).toBe('CLUSTER_HANDLER_FAILED CLUSTER_VALUE_INVALID');
    expect(await end('nobody')).toBe('CLUSTER_NO_HANDLER');
    expect(await end('hang')).toBe('CLUSTER_CALL_TIMEOUT');
    expect(await a.ask('abort', 'b@bus')).toBe('MIND_CHANGED');
    await until(
      'both handlers were asked to stop',
      async () => (await b.ask<Heard>('heard')).aborted.length === 2,
    );
  });

  it('of 1 MB do not delay writes to the store for long (B7) (timed)', async () => {
    const [a] = cast();
    const alone: number[] = [];
    const beside: number[] = [];
    // Both take turns, so that other load on the machine delays both. The first turn only compiles the code.
    for (let turn = 0; turn <= TURNS; turn++) {
      const writes = await a.ask<number[]>('writes', SLICE_MS);
      const [writesBeside] = await Promise.all([
        a.ask<number[]>('writes', SLICE_MS),
        a.ask('bodies', 'b@bus', 1_000_000, SLICE_MS),
      ]);
      if (turn === 0) continue;
      alone.push(...writes);
      beside.push(...writesBeside);
    }
    const show = (times: readonly number[]) =>
      `${quantile(times, 0.99).toFixed(1)} ms (${times.length} writes)`;
    console.log(`p99 of a write: ${show(alone)} alone, ${show(beside)} beside bodies of 1 MB`);
    expect(quantile(beside, 0.99) / quantile(alone, 0.99)).toBeLessThanOrEqual(withRoom(2));
  });

  it('are lost only for a peer that does not read 100 MB/s; memory stays limited (B1)', async () => {
    const [a, b, c] = cast();
    const file = join(mkdtempSync(join(tmpdir(), 'nest-cluster-')), 'blocked');
    writeFileSync(file, '');
    const blocked = b.ask('block', file);
    const sent = 10_000;
    const { ms, grownBytes, dropped } = await a.ask<Published>('publish', {
      count: sent,
      bytesPerSecond: 100e6,
      bodyBytes: 10_000,
      reader: 'c@bus',
    });
    rmSync(dirname(file), { recursive: true });
    await blocked;
    const of = async (node: StoreDriver) => {
      const { heard, missed } = await node.ask<Heard>('heard');
      return { heard: heard['a@bus']?.count ?? 0, missed: missed['a@bus'] ?? 0 };
    };
    expect(await of(c)).toEqual({ heard: sent, missed: 0 });
    const late = await until('b has received all', async () => {
      const counts = await of(b);
      return counts.heard + counts.missed === sent && counts;
    });
    console.log(
      `100 MB in ${Math.round(ms)} ms: one node received all, the other missed ${late.missed}; the sender took ${Math.round(grownBytes / 1e6)} MB more`,
    );
    expect(late.missed).toBeGreaterThan(0);
    expect(dropped).toBe(late.missed);
    expect(grownBytes).toBeLessThan(100e6);
    for (const node of nodes) {
      const told = await node.ask<Heard>('heard');
      expect([told.downs, told.heard['a@bus']?.disordered ?? 0]).toEqual([[], 0]);
    }
  });

  it('to a leader that is killed run at most once, and waiting ones run on the next leader (B3)', async () => {
    const leader = await until('somebody leads', () => nodes[0]?.ask<string>('leader'));
    const rest = NAMES.filter((name) => name !== leader);
    const at = (name: string) => nodes[NAMES.indexOf(name as (typeof NAMES)[number])] as StoreDriver;
    await Promise.all(rest.map((name) => at(name).ask('askLeader', `${name}-`)));
    await until('it leads', () => ran.length > 100);
    const before = ran.length;
    at(leader).signal('SIGKILL');
    await until('the next one leads', () => new Set(ran.map(({ token }) => token)).size > 1);
    const [ends = {}, others] = await Promise.all(
      rest.map((name) => at(name).ask<Record<string, string>>('stopAsking')),
    );
    const all = Object.entries({ ...ends, ...others });
    const times = new Map<string, number>();
    for (const { id } of ran) times.set(id, (times.get(id) ?? 0) + 1);
    expect([...times.values()].every((count) => count === 1)).toBe(true);
    const unanswered = all.filter(([, end]) => end !== 'answered');
    console.log(
      `${all.length} requests, ${before} of them before the kill; ${unanswered.length} without an answer`,
    );
    expect(
      [...new Set(unanswered.map(([, end]) => end))].filter((end) => end !== 'CLUSTER_NODE_DOWN'),
    ).toEqual([]);
    expect(all.filter(([id, end]) => end === 'answered' && !times.has(id))).toEqual([]);
    nodes[NAMES.indexOf(leader as (typeof NAMES)[number])] = start(leader);
    await green(nodes);
  });

  it('that wait for a node fail when it is killed, all within 250 ms (B2) (timed)', async () => {
    const [a, b] = cast();
    const ended = a.ask<Ended>('requests', 'b@bus', 'hang', 64, 20_000);
    await a.ask('requests', 'b@bus', 'fail', 1, 5_000);
    const killed = Date.now();
    b.signal('SIGKILL');
    const { ends, at } = await ended;
    console.log(`64 requests ended ${at - killed} ms after the kill`);
    expect(ends).toEqual(Array.from({ length: 64 }, () => 'CLUSTER_NODE_DOWN'));
    expect(at - killed).toBeLessThan(withRoom(250));
  });
});
