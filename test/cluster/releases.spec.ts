/** The current build next to the releases, which are built from the history. */
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterWarning, CronStatus, NodeInfo } from '@nest-cluster/core';
import { createTcpTransport, type Transport } from '@nest-cluster/core/internal';
import { freePorts } from '../support/free-port.js';
import { programOfRelease } from '../support/release.js';
import { green, StoreDriver } from '../support/store-driver.js';
import { until } from '../support/until.js';

const CURRENT = join(__dirname, '../support/loaded-node.mjs');
const TEST_MS = 300_000;

interface Span {
  readonly token: number;
  readonly from: number;
  readonly until: number;
}

interface Notes {
  readonly log: { readonly text: string };
  readonly written: { readonly value: number };
  readonly counted: { readonly value: number };
  readonly tick: { readonly value: number; readonly attempt: number };
  readonly received: { readonly value: number; readonly peer: string };
  readonly answered: { readonly peer: string };
  readonly led: Span;
  readonly held: Span;
}
type Note<Type extends keyof Notes> = Notes[Type] & { readonly by: string };

interface Status {
  readonly isLeader: boolean;
  readonly protocols: readonly number[];
  readonly protocol: number;
  readonly warnings: readonly ClusterWarning[];
}

const SLOTS = 6;
const secret = randomBytes(32).toString('hex');
const running = new Map<string, StoreDriver>();
let folder: string;
let firstPort: number;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'nest-cluster-releases-'));
  firstPort = await freePorts(2 * SLOTS, '127.0.0.1');
});

afterEach(async () => {
  await Promise.all([...running.values()].map((node) => node.end()));
  running.clear();
  rmSync(folder, { recursive: true });
});

/** `run` names the process in the journal. Processes of one slot have the same node name and address. */
function start(program: string, run: string, slot: number, more: Record<string, string> = {}): StoreDriver {
  const env = {
    RUN: run,
    JOURNAL: join(folder, 'journal'),
    CLUSTER_NAME: 'releases',
    CLUSTER_NODE_NAME: `n${slot}`,
    CLUSTER_SECRET: secret,
    CLUSTER_SIZE: '3',
    CLUSTER_BIND: '127.0.0.1',
    CLUSTER_PORT: String(firstPort + 2 * slot),
    CLUSTER_GOSSIP_INTERFACE: '127.0.0.1',
    CLUSTER_GOSSIP_PORT: String(firstPort),
    ...more,
  };
  const node = new StoreDriver(fork(program, [], { env }));
  running.set(run, node);
  return node;
}

async function shutDown(run: string): Promise<void> {
  const child = running.get(run)?.process;
  child?.kill('SIGTERM');
  await until(`${run} has ended`, () => child?.exitCode !== null || child.signalCode !== null);
  running.delete(run);
}

function notes<Type extends keyof Notes>(type: Type): Note<Type>[] {
  const lines = readFileSync(join(folder, 'journal'), 'utf8').split('\n').slice(0, -1);
  return lines
    .filter((line) => line.startsWith(`{"type":"${type}"`))
    .map((line) => JSON.parse(line) as Note<Type>);
}

/** Resolves when each running node has done each kind of work again, and has exchanged messages with all others. */
async function allWork(): Promise<void> {
  const runs = [...running.keys()];
  const ticks = notes('tick').length;
  for (const type of ['written', 'counted', 'held', 'received', 'answered'] as const) {
    const before = notes(type).length;
    await until(`all of ${runs.join(', ')} have ${type}`, () => {
      const fresh = notes(type).slice(before);
      return runs.every((by) =>
        runs.every((peer) =>
          fresh.some((note) => note.by === by && (!('peer' in note) || note.peer === peer)),
        ),
      );
    });
  }
  await until('the job has run', () => notes('tick').length > ticks);
}

/** Spans that began before one with a smaller token ended, or that share their token with another process. */
function overlaps(spans: readonly Note<'led' | 'held'>[]): Span[] {
  const sorted = spans.toSorted((a, b) => a.token - b.token || a.from - b.from);
  return sorted.filter((span, at) => {
    const before = sorted[at - 1];
    return (
      before !== undefined && (before.token === span.token ? before.by !== span.by : span.from < before.until)
    );
  });
}

function expectSteps(values: readonly number[], step: number): void {
  const [first = 0] = values;
  expect(values).toEqual(values.map((_, at) => first + at * step));
}

async function expectNothingLost(nodes: readonly StoreDriver[]): Promise<void> {
  const written = notes('written');
  const keys = written.map(({ by, value }) => `${by}:${value}`);
  const counted = notes('counted').map(({ value }) => value);
  expect(new Set(counted).size).toBe(counted.length);
  for (const node of nodes) {
    await until('it has each acknowledged write', async () => {
      const values = await node.ask<unknown[]>('values', keys);
      return written.every(({ value }, at) => values[at] === value);
    });
    expect(await node.ask('read', 'counter')).toBeGreaterThanOrEqual(Math.max(...counted));
  }
  const ticks = notes('tick');
  expectSteps([...new Set(ticks.map(({ value }) => value))], 1_000);
  expect(new Set(ticks.map(({ value, attempt }) => `${value} ${attempt}`)).size).toBe(ticks.length);
  const streams = new Map<string, number[]>();
  for (const { by, peer, value } of notes('received'))
    streams.set(by + peer, [...(streams.get(by + peer) ?? []), value]);
  for (const values of streams.values()) expectSteps(values, 1);
}

/** Plain and conditional calls of both versions meet on the same keys (K6). */
async function expectOneHistory(old: StoreDriver, current: StoreDriver, prefix: string): Promise<void> {
  const allShow = (key: string, value: unknown) =>
    until(`all nodes show ${String(value)} for ${key}`, async () => {
      const values = await Promise.all([...running.values()].map((node) => node.ask('store', 'get', key)));
      return values.every((shown) => shown === value);
    });
  for (const [at, [plain, conditional]] of (
    [
      [old, current],
      [current, old],
    ] as const
  ).entries()) {
    const [stock, raced] = [`${prefix}:stock${at}`, `${prefix}:raced${at}`];
    await plain.ask('store', 'set', stock, 10, { ack: 'all' });
    expect(await current.ask('decrement', stock)).toBe(9);
    await allShow(stock, 9);
    // In either order, the plain value is the last one.
    await Promise.allSettled([
      conditional.ask('store', 'set', raced, 'conditional', { if: 'absent' }),
      plain.ask('store', 'set', raced, 'plain'),
    ]);
    await allShow(raced, 'plain');
    for (const key of [stock, raced]) {
      await plain.ask('store', 'delete', key);
      await allShow(key, null);
    }
  }
}

describe('a loaded cluster of the release eb46a5f0', () => {
  it.each([
    { way: 'in place, and the old nodes lead as long as possible', isSurge: false },
    { way: 'under new names, and the new nodes lead as soon as possible', isSurge: true },
  ])(
    'rolls to the current build $way',
    async ({ isSurge }) => {
      const released = programOfRelease('eb46a5f0', 'loaded-node.mjs');
      const old = [0, 1, 2].map((slot) => ({ slot, node: start(released, `old${slot}`, slot) }));
      await green([...running.values()]);
      const leader = await until('a node leads', () => notes('led').at(-1)?.by);
      old.sort((a, b) => Number(`old${a.slot}` === leader) - Number(`old${b.slot}` === leader));
      if (isSurge) old.reverse();
      const last = old.at(-1)?.node;
      await last?.ask('create', 'early', 'of the release');
      expect(await last?.ask('tryLock', 'kept')).toBe(true);
      for (const call of ['pause', 'run']) await last?.ask('crons', call, 'yearly');
      await until(
        'the run has ended',
        async () => (await last?.ask<CronStatus[]>('crons', 'list'))?.[1]?.last,
      );
      for (const { node } of old) await node.ask('load');
      await allWork();

      for (const { slot, node: replaced } of old) {
        if (!isSurge) await shutDown(`old${slot}`);
        const node = start(CURRENT, `new${slot}`, isSurge ? slot + 3 : slot, {
          CLUSTER_PRIORITY: isSurge ? '1' : '0',
        });
        await green([...running.values()]);
        await node.ask('load');
        if (isSurge) await shutDown(`old${slot}`);
        await allWork();
        if (replaced === last) continue;
        if (last !== undefined) await expectOneHistory(last, node, `mixed${slot}`);
        expect(await node.ask('tryLock', 'kept')).toBe(false);
        expect(await node.ask<Status>('status')).toMatchObject({
          protocol: 5,
          protocols: Array(3).fill(expect.any(Number)),
        });
      }

      const nodes = [...running.values()];
      await Promise.all(nodes.map((node) => node.ask('rest')));
      await green(nodes);
      await expectNothingLost(nodes);
      expect(await nodes[0]?.ask('crons', 'list')).toMatchObject([
        { name: 'tick', missed: 0, problem: null },
        { name: 'yearly', isPaused: true, history: [{ result: 'failed', error: 'no paper' }] },
      ]);
      expect(await nodes[0]?.ask('read', 'early')).toBe('of the release');
      expect(new Set(notes('led').map(({ by }) => by.slice(0, 3)))).toEqual(new Set(['old', 'new']));
      expect(overlaps(notes('led'))).toEqual([]);
      expect(overlaps(notes('held'))).toEqual([]);
      expect(
        notes('log').filter(({ text }) => /invalid data|INVARIANT|failed and was replaced/.test(text)),
      ).toEqual([]);
    },
    TEST_MS,
  );
});

describe('a node of a protocol that the current build does not speak', () => {
  let foreign: Transport;
  afterEach(() => foreign.close());

  it(
    'keeps a quorum of new nodes from founding a cluster until it has gone',
    async () => {
      const [host, port] = ['127.0.0.1', firstPort + 4];
      const security = { kind: 'psk', secrets: [secret] } as const;
      foreign = createTcpTransport({
        cluster: 'releases',
        host,
        port,
        security,
        versions: { min: 1, max: 1 },
      });
      await foreign.listen();
      let refusals = 0;
      const ignore = (): void => undefined;
      foreign.start({ incarnation: 'f'.repeat(32) } as NodeInfo, {
        opened: ignore,
        closed: ignore,
        dialFailed: ignore,
        frame: ignore,
        rejected: () => void refusals++,
      });
      const env = {
        CLUSTER_STRATEGY: 'static',
        CLUSTER_HOSTS: [0, 2, 4].map((offset) => `${host}:${firstPort + offset}`).join(),
        CLUSTER_MEMBERSHIP_REDIAL_MAX_MS: '1000',
      };
      const nodes = [0, 1].map((slot) => start(CURRENT, `new${slot}`, slot, env));
      await until('they have tried for longer than a founding takes', () => refusals >= 20);
      for (const node of nodes) {
        expect(await node.state()).toEqual({ state: 'red', ready: false });
        expect((await node.ask<Status>('status')).warnings).toContainEqual(
          expect.objectContaining({
            code: 'CLUSTER_OTHER_VERSION',
            message: expect.stringContaining('stop all of them'),
          }),
        );
      }
      expect(notes('led')).toEqual([]);

      await foreign.close();
      await green([...nodes, start(CURRENT, 'new2', 2, env)]);
      await until('a node leads', () => notes('led').length);
    },
    TEST_MS,
  );
});
