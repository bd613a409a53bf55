/** Processes of loaded-node.mjs, and checks of their journal. Each test of a file that imports this has its own cluster. */
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterWarning } from '@nest-cluster/core';
import { freePorts } from './free-port.js';
import { StoreDriver } from './store-driver.js';
import { until } from './until.js';
import { programAt } from './program-at.js';

export const CURRENT = programAt(join(__dirname, '../programs/loaded-node.mjs'));

interface Span {
  readonly token: number;
  readonly from: number;
  readonly until: number;
}

interface Notes {
  readonly log: { readonly text: string };
  readonly failed: { readonly text: string };
  readonly written: { readonly value: number };
  readonly counted: { readonly value: number };
  readonly tick: { readonly value: number; readonly attempt: number };
  readonly received: { readonly value: number; readonly peer: string };
  readonly answered: { readonly peer: string };
  readonly led: Span;
  readonly held: Span;
}
type Note<Type extends keyof Notes> = Notes[Type] & { readonly by: string };

export interface Status {
  readonly isLeader: boolean;
  readonly protocols: readonly number[];
  readonly protocol: number;
  readonly warnings: readonly ClusterWarning[];
}

const SLOTS = 6;
export const secret = randomBytes(32).toString('hex');
export const running = new Map<string, StoreDriver>();
let folder: string;
export let firstPort: number;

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
export function start(
  program: string,
  run: string,
  slot: number,
  more: Record<string, string> = {},
): StoreDriver {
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

export function directoryOf(slot: number): string {
  return join(folder, `disk-${slot}`);
}

export async function shutDown(run: string): Promise<void> {
  const child = running.get(run)?.process;
  child?.kill('SIGTERM');
  await until(`${run} has ended`, () => child?.exitCode !== null || child.signalCode !== null);
  running.delete(run);
}

export function notes<Type extends keyof Notes>(type: Type): Note<Type>[] {
  const lines = readFileSync(join(folder, 'journal'), 'utf8').split('\n').slice(0, -1);
  return lines
    .filter((line) => line.startsWith(`{"type":"${type}"`))
    .map((line) => JSON.parse(line) as Note<Type>);
}

/** Resolves when each running node has done each kind of work again, and has exchanged messages with all others. */
export async function allWork(): Promise<void> {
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
export function overlaps(spans: readonly Note<'led' | 'held'>[]): Span[] {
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

export async function expectNothingLost(nodes: readonly StoreDriver[]): Promise<void> {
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
