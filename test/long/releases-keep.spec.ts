/** Manual recovery before, during and after a rolling upgrade from the release 0.1.0b (P4). */
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { PartitionView } from '@nest-cluster/core';
import { freePorts } from '../support/free-port.js';
import { programOfRelease } from '../support/release.js';
import { green, StoreDriver } from '../support/store-driver.js';
import { until } from '../support/until.js';
import { programAt } from '../support/program-at.js';

const CURRENT = programAt(join(__dirname, '../programs/loaded-node.mjs'));
const secret = randomBytes(32).toString('hex');
const nodes: StoreDriver[] = [];
const at = (slot: number): StoreDriver => nodes[slot] as StoreDriver;
let folder: string;
let port: number;
let runs = 0;
const journal = (): string => readFileSync(join(folder, 'journal'), 'utf8');

function start(program: string, slot: number): void {
  const env = {
    RUN: `run${++runs}`,
    JOURNAL: join(folder, 'journal'),
    CLUSTER_NAME: 'releases',
    CLUSTER_NODE_NAME: `n${slot}`,
    CLUSTER_SECRET: secret,
    CLUSTER_SIZE: '3',
    CLUSTER_RECOVERY: 'manual',
    CLUSTER_BIND: '127.0.0.1',
    CLUSTER_PORT: String(port + 2 * slot),
    CLUSTER_STRATEGY: 'static',
    CLUSTER_HOSTS: [0, 2, 4].map((offset) => `127.0.0.1:${port + offset}`).join(),
  };
  nodes[slot] = new StoreDriver(fork(program, [], { env }));
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'nest-cluster-releases-'));
  port = await freePorts(6, '127.0.0.1');
  for (const slot of [0, 1, 2]) start(programOfRelease('0.1.0b', 'loaded-node.mjs'), slot);
  await green(nodes);
}, 300_000);

afterEach(async () => {
  await Promise.all(nodes.map((node) => node.end()));
  rmSync(folder, { recursive: true });
});

async function upgrade(slot: number): Promise<void> {
  const child = at(slot).process;
  child.kill('SIGTERM');
  await until('it has ended', () => child.exitCode !== null || child.signalCode !== null);
  start(CURRENT, slot);
  await until('it has the store', async () => (await at(slot).state()).ready);
}

const waitingAt = (node: StoreDriver): Promise<PartitionView> =>
  until('a partition waits', async () => (await node.ask<PartitionView[]>('waiting'))[0]);

/** Separates the last node. Both sides write the key. */
async function separate(key: string): Promise<void> {
  at(2).signal('SIGSTOP');
  for (const node of [at(0), at(1)])
    await until(
      'it is down',
      async () => (await node.ask<{ protocols: unknown[] }>('status')).protocols.length === 2,
    );
  await at(0).ask('set', key, 'majority', 'quorum');
  at(2).signal('SIGCONT');
  await Promise.all(nodes.map(waitingAt));
  await at(2).ask('set', key, 'minority', 'local');
  await at(0).ask('create', 'a leader decides', true);
}

async function keepSideOf(node: StoreDriver): Promise<void> {
  const { id, sides } = await waitingAt(node);
  await node.ask('resolve', id, { choose: 'keep', side: sides[0]?.[0] });
}

async function allHave(entries: Readonly<Record<string, unknown>>): Promise<void> {
  await green(nodes);
  for (const node of nodes)
    await until('it has the entries', async () => {
      return (
        (await node.ask<unknown[]>('values', Object.keys(entries))).join() === Object.values(entries).join()
      );
    });
}

describe('a cluster of the release 0.1.0b with manual recovery', () => {
  it('rolls under load after a keep', async () => {
    await separate('before');
    await keepSideOf(at(0));
    await allHave({ before: 'majority' });
    for (const node of nodes) await node.ask('load');
    for (const slot of [0, 1, 2]) {
      await upgrade(slot);
      await green(nodes);
      await at(slot).ask('load');
      for (const node of nodes) await node.ask('set', 'on all', slot, 'all');
    }
    await Promise.all(nodes.map((node) => node.ask('rest')));
    const written = [...journal().matchAll(/"written","by":"(\w+)","value":(\d+)/g)];
    expect(new Set(written.map(([, by]) => by)).size).toBe(6);
    await allHave({
      before: 'majority',
      ...Object.fromEntries(written.map(([, by, value]) => [`${by}:${value}`, value])),
    });
    await separate('after');
    await keepSideOf(at(0));
    await allHave({ before: 'majority', after: 'majority' });
  }, 300_000);

  it('refuses a choice on a new node during the upgrade, and merges by automatic recovery', async () => {
    await upgrade(0);
    await green(nodes);
    await separate('during');
    await expect(keepSideOf(at(0))).rejects.toThrow('finish the upgrade');
    await at(0).ask('recovery', 'automatic');
    await allHave({ during: 'minority' });
  }, 300_000);

  it('does not mix the sides if the old nodes carry out a keep without a new one', async () => {
    await upgrade(2);
    await green(nodes);
    await separate('during');
    await keepSideOf(at(0));
    // Restarted nodes know the sides by their marks, which become stable after two seconds.
    const ticks = (): number => journal().split('"tick"').length;
    const before = ticks();
    await until('the job has run for some seconds', () => ticks() > before + 5);
    for (const slot of [0, 1]) await upgrade(slot);
    await at(0).ask('create', 'a leader decides', true);
    await keepSideOf(at(0));
    await allHave({ during: 'majority' });
    expect(await at(2).ask('waiting')).toEqual([]);
  }, 300_000);
});
