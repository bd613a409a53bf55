/** A leader-only listener in real processes goes through an update and a rollback (L11), and meets events that harm its leaders (L19). */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describePostgres } from '../../system/engines/postgres-server.js';
import { describeRedis } from '../../system/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';
import { closing, startBackend, type Backend } from '../../features/leadership/real-backends.fixture.js';

const PROGRAM = 'listener-node.mjs';
const ITEMS = 120;
const PATIENCE_MS = 180_000;
jest.setTimeout(900_000);

interface Line {
  readonly node: string;
  readonly deed: 'begin' | 'end' | 'failed' | 'log';
  readonly key?: string;
  readonly value: string;
  readonly at: number;
}

const hasEnded = ({ process }: StoreDriver): boolean =>
  process.exitCode !== null || process.signalCode !== null;

class Fleet {
  nodes: StoreDriver[] = [];
  private readonly journal: string;
  private starts = 0;

  constructor(private readonly env: Record<string, string>) {
    const folder = mkdtempSync(join(tmpdir(), 'listeners-'));
    closing.push(() => rmSync(folder, { recursive: true }));
    writeFileSync((this.journal = join(folder, 'journal')), '');
  }

  list(deed: Line['deed']): Line[] {
    const lines = readFileSync(this.journal, 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line) as Line).filter((line) => line.deed === deed);
  }

  async start(program: string): Promise<void> {
    const name = `node-${++this.starts}`;
    const [node] = (await forkNodes(program, [name], { ...this.env, JOURNAL: this.journal })) as [
      StoreDriver,
    ];
    closing.push(() => node.end());
    this.nodes.push(node);
    await until(`${name} is ready`, () => hasEnded(node) || node.ask('isReady'), PATIENCE_MS);
  }

  /** The leader comes last, so that its successors have started after the changes. */
  async listByRank(): Promise<StoreDriver[]> {
    const leader = await until('a node leads', async () => {
      const leads = await Promise.all(this.nodes.map((node) => node.ask('isLeader')));
      return this.nodes[leads.indexOf(true)];
    });
    return [...this.nodes.filter((node) => node !== leader), leader];
  }

  async rollTo(program: string): Promise<void> {
    for (const node of await this.listByRank()) {
      node.process.kill('SIGTERM');
      await until('the node has ended', () => hasEnded(node), PATIENCE_MS);
      this.nodes = this.nodes.filter((each) => each !== node);
      await this.start(program);
    }
  }

  async replaceEnded(): Promise<void> {
    const ended = this.nodes.filter(hasEnded);
    this.nodes = this.nodes.filter((node) => !ended.includes(node));
    await Promise.all(ended.map(() => this.start(PROGRAM)));
  }
}

async function playUpdate(backend: Backend): Promise<void> {
  const fleet = new Fleet(await startBackend(backend));
  const former = programOfRelease(LAST_RELEASE, PROGRAM);
  await Promise.all([1, 2, 3].map(() => fleet.start(former)));
  for (const [round, program] of [PROGRAM, former].entries()) {
    const keys = Array.from({ length: ITEMS }, (_, at) => `item:${round}-${at}`);
    const last = new Map(keys.map((key, at) => [key, at % 3 === 0 ? 'gone' : 'paid']));
    const [writer] = await fleet.listByRank();
    await writer!.ask('write', [['isSlow', true], ...keys.map((key) => [key, 'new']), ...last]);
    await fleet.rollTo(program);
    const countOpen = (): number => {
      const handled = new Map(fleet.list('end').map(({ key, value }) => [key, value]));
      return keys.filter((key) => handled.get(key) !== last.get(key)).length;
    };
    expect(countOpen()).toBeGreaterThan(0);
    await fleet.nodes[0]!.ask('write', [['isSlow', false]]);
    await until('the last version of each key is handled', () => countOpen() === 0, PATIENCE_MS);
  }
}

async function playHarm(backend: Backend, size: number, harm: 'kill' | 'block'): Promise<void> {
  const fleet = new Fleet(await startBackend(backend));
  await Promise.all(Array.from({ length: size }, () => fleet.start(PROGRAM)));
  const [writer] = await fleet.listByRank();
  await writer!.ask('write', [['item:first', 'fine']]);
  await until('the listener works', () => fleet.list('end').length > 0);
  // The writer may be the leader, and end before it answers.
  void writer!.ask('write', [['item:bad', harm]]).catch(() => undefined);
  const hasGivenUp = async (): Promise<boolean> => {
    await fleet.replaceEnded();
    return fleet.list('failed').some(({ value }) => value.includes('item:bad is given up'));
  };
  await until('the event is given up', hasGivenUp, PATIENCE_MS);
  await fleet.nodes[0]!.ask('write', [['item:last', 'fine']]);
  await until('the listener goes on', () => fleet.list('end').some(({ key }) => key === 'item:last'));
  const calls = fleet.list('begin').filter(({ key }) => key === 'item:bad');
  expect(calls).toHaveLength(2);
  expect(calls[1]!.at - calls[0]!.at).toBeGreaterThanOrEqual(20_000);
}

function testBackend(backend: Backend): void {
  it.each([backend])('handles the last version of each key in an update and a rollback on %s', playUpdate);
  it.each<Parameters<typeof playHarm>>([
    [backend, 3, 'kill'],
    [backend, 3, 'block'],
  ])('gives up an event on %s with %i nodes that would %s each leader', playHarm);
}

describe('a leader-only listener', () => {
  testBackend('mesh');
  describePostgres('with a database', () => {
    testBackend('PostgreSQL');
    it.each([['PostgreSQL', 1, 'kill']] as const)(
      'gives up an event on %s that kills the only node',
      playHarm,
    );
  });
  describeRedis('with a server', () => testBackend('Redis'));
});
