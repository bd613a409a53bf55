/** Scheduled jobs of real processes without a quorum, with wrong clocks, with long runs and with a new name (C1 to C5). */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { forkNodes } from '../../support/fork-nodes.js';
import { freePort } from '../../support/free-port.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

interface Tick {
  readonly job: string;
  readonly at: number;
  readonly missed: number;
  readonly phase: 'began' | 'done' | 'interrupted';
}

const NAMES = ['a@test', 'b@test', 'c@test'];
const SECOND = 1_000;
const CLOCK = join(__dirname, '../../support/skewed-clock.cjs');

describe('scheduled jobs under faults', () => {
  let env: Readonly<Record<string, string>>;
  let nodes: Map<string, StoreDriver>;
  let ticks: Tick[];

  beforeEach(async () => {
    ticks = [];
    nodes = new Map();
    env = {
      CLUSTER_SECRET: randomBytes(16).toString('hex'),
      CLUSTER_SIZE: String(NAMES.length),
      CLUSTER_GOSSIP_PORT: String(await freePort()),
    };
  });

  afterEach(() => Promise.all([...nodes.values()].map((node) => node.end())));

  async function start(name: string, jobs: readonly object[], more: object = {}): Promise<void> {
    const settings = { ...env, ...more, JOBS: JSON.stringify(jobs) };
    const [node] = (await forkNodes('coordination-node.mjs', [name], settings)) as [StoreDriver];
    nodes.set(name, node);
    node.process.on('message', ({ tick }: { readonly tick?: Tick }) => {
      if (tick !== undefined) ticks.push(tick);
    });
  }
  const of = (job: string): Tick[] => ticks.filter((tick) => tick.job === job);
  const done = (job: string): Tick[] => of(job).filter(({ phase }) => phase === 'done');
  const lastOf = (job: string): number => done(job).at(-1)?.at ?? 0;
  const leader = (): Promise<StoreDriver> =>
    until('a node leads', async () => {
      const all = [...nodes.values()];
      const states = await Promise.all(all.map((node) => node.ask<{ isLeader: boolean }>('state')));
      return all[states.findIndex(({ isLeader }) => isLeader)];
    });
  /** Runs until so many seconds of the schedule have passed. */
  const pass = async (job: string, seconds: number): Promise<void> => {
    await until(`${job} has run`, () => lastOf(job) > 0);
    const end = lastOf(job) + seconds * SECOND;
    await until(`${job} continues`, () => lastOf(job) >= end);
  };
  /** Each instant has run once, in order, or counts as missed by the next run. */
  function expectAll(job: string, intervalMs = SECOND): void {
    const [first, ...later] = done(job);
    let last = first?.at ?? 0;
    for (const { at, missed } of later) {
      expect({ job, at }).toEqual({ job, at: last + (missed + 1) * intervalMs });
      last = at;
    }
  }

  it('C3, C4: run once, each or not at all after a time without a quorum, and one at a time if they take too long', async () => {
    const expression = '* * * * * *';
    const jobs = [
      { name: 'once', expression, missed: 'once' },
      { name: 'each', expression, missed: 'each' },
      { name: 'skip', expression, missed: 'skip' },
      { name: 'long', expression, missed: 'once', workMs: 1_500 },
    ];
    await Promise.all(NAMES.map((name) => start(name, jobs)));
    await Promise.all(jobs.map(({ name }) => pass(name, 1)));
    const current = await leader();
    const others = [...nodes.values()].filter((node) => node !== current);
    for (const node of others) node.signal('SIGSTOP');
    const from = Date.now();
    await until('several ticks are due', () => Date.now() > from + 6 * SECOND);
    for (const node of others) node.signal('SIGCONT');
    const to = Date.now();
    await until('all jobs run again', () => jobs.every(({ name }) => lastOf(name) > to - 3 * SECOND));
    for (const name of ['once', 'each', 'long']) expectAll(name);
    const meanwhile = (job: string): Tick[] =>
      done(job).filter(({ at }) => at > from && at < to - 1.5 * SECOND);
    expect(meanwhile('each').length).toBeGreaterThanOrEqual(4);
    // One run may have been claimed just before.
    expect(meanwhile('once').length).toBeLessThanOrEqual(1);
    expect(meanwhile('skip').length).toBeLessThanOrEqual(1);
    expect(Math.max(...done('once').map(({ missed }) => missed))).toBeGreaterThanOrEqual(3);
    const phases = of('long').map(({ phase }) => phase === 'began');
    expect(phases).toEqual(phases.map((_, index) => index % 2 === 0));
  });

  it('C2: run each tick once, at its time, when clocks are set', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'clocks-'));
    const set = (name: string, ms: number): void =>
      writeFileSync(join(folder, name), new Uint8Array(new Float64Array([ms]).buffer));
    try {
      for (const name of NAMES) {
        set(name, 0);
        const clock = { NODE_OPTIONS: `--require=${CLOCK}`, CLOCK_OFFSET_FILE: join(folder, name) };
        await start(name, [{ name: 'each', expression: '* * * * * *', missed: 'each' }], clock);
      }
      // By then, each node knows the clocks of the others.
      await pass('each', 5);
      const current = await leader();
      const [wrong = ''] = [...nodes].find(([, node]) => node === current) ?? [];
      for (const ms of [3_600_000, 0, -3_600_000, 0]) {
        set(wrong, ms);
        await pass('each', 3);
        expect(Math.abs(lastOf('each') - Date.now())).toBeLessThan(60 * SECOND);
      }
      expectAll('each');
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('C1: run no instant twice when a rolling update changes the name of a job', async () => {
    // With another method too, the new name would be another job.
    const job = { method: 'run', expression: '* * * * * *', missed: 'each' };
    await Promise.all(NAMES.map((name) => start(name, [{ ...job, name: 'old' }])));
    await pass('old', 2);
    for (const name of NAMES) {
      const node = nodes.get(name) as StoreDriver;
      const gone = new Promise((resolve) => node.process.once('exit', resolve));
      node.signal('SIGTERM');
      await gone;
      await start(name, [{ ...job, name: 'new' }]);
      await until('it is ready', async () => {
        const { state, ready } = await (nodes.get(name) as StoreDriver).ask<{
          state: string;
          ready: boolean;
        }>('state');
        return ready && state === 'green';
      });
    }
    await pass('new', 2);
    expectAll('old');
    expectAll('new');
    expect(lastOf('old')).toBeLessThan(done('new')[0]?.at ?? 0);
  });
});
