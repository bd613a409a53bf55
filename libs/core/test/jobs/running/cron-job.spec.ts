/** Jobs of several nodes in virtual time, with failures that a seed chooses. */
import {
  ClusterError,
  seededRandom,
  type CronGuarantee,
  type Register,
  type RegisterOperation,
} from '@nest-cluster/protocol';
import { StoreValue } from '../../../src/codecs/store-value.js';
import type { LeaderAttempt } from '../../../src/leadership/node-leadership.js';
import { ClusterClock } from '../../../src/coordination/cluster-clock.js';
import { NODE_RUNTIME } from '../../../src/support/runtime.js';
import { jobSettingsOf, type JobSettings } from '../../../src/jobs/declaring/job-options.js';
import type { Written } from '../../../src/jobs/storing/record-store.js';
import { decoded, writeOf } from '../../../src/jobs/storing/keys-and-encoding.js';
import type { ClusterTick } from '../../../src/jobs/declaring/tick-and-events.js';
import { CronJob } from '../../../src/jobs/running/cron-job.js';
import type { JobParts } from '../../../src/jobs/running/job-parts.js';

const START = Date.parse('2026-01-01T00:00Z');
/** Each seed needs half a second. */
const SEEDS = 6;

/** One run of a tick on one node. */
interface Run {
  readonly at: number;
  readonly node: Node;
  state: 'running' | 'done' | 'stopped';
}

class Node {
  isUp = true;
  isLeader = false;
  readonly clock = new ClusterClock();
  private term = new AbortController();
  readonly job: CronJob;

  constructor(
    readonly name: string,
    private readonly world: World,
    plan: JobSettings,
  ) {
    const isLeading = (): boolean => this.isUp && this.isLeader;
    const parts = {
      records: {
        peek: () => decoded(world.random(5) === 0 ? world.previous : world.register),
        readable: () => decoded(world.register)?.record,
        findKey: (key: string) => key,
        receiveWrites: () => Promise.resolve(),
        passWrites: () => undefined,
        write: async (...write: Parameters<typeof writeOf>) => {
          const { type, register } = (await world.execute(this, writeOf(...write))) as Written;
          return { type, register: decoded(register) };
        },
      },
      placement: {
        offersOf: () => [],
        offer: () => undefined,
        findPlacement: () => ({ role: this.isLeader ? 'leader' : 'none' }),
      },
      leadership: {
        holds: () => false,
        get isLeading() {
          return isLeading();
        },
        attempt: <Result>(work: (signal: AbortSignal, token: number) => Result): LeaderAttempt<Result> =>
          this.isLeader
            ? { isDone: true, result: work(AbortSignal.any([this.term.signal]), 1) }
            : { isDone: false },
      },
      cluster: {
        self: { name, incarnation: name, startedAt: START },
        hasJoined: true,
        get nodes() {
          return world.nodes.map((node) => ({ incarnation: node.name, status: node.isUp ? 'up' : 'down' }));
        },
      },
      node: {},
      clock: this.clock,
      runtime: NODE_RUNTIME,
    } as unknown as JobParts;
    const nothing = (): void => undefined;
    const listener = {
      decided: nothing,
      threw: nothing,
      failed: nothing,
      awaited: nothing,
      blocked: nothing,
    };
    const handle = (tick: ClusterTick): Promise<void> => world.run(this, tick);
    this.job = new CronJob({ ...plan, label: name, isLeaderOnly: false, handle }, parts, listener);
    this.job.start();
  }

  lead(isLeader: boolean): void {
    this.isLeader = isLeader;
    if (isLeader) this.term = new AbortController();
    else this.term.abort();
    this.job.wakeScheduler();
  }

  crash(): void {
    this.isUp = false;
    this.isLeader = false;
    this.stop();
  }

  stop(): void {
    this.job.stop();
  }
}

class World {
  nodes: Node[] = [];
  register: Register | undefined;
  /** What a node may still see. */
  previous: Register | undefined;
  isWritable = true;
  losesAnswers = false;
  readonly runs: Run[] = [];
  private revision = 0;
  private readonly next: () => number;

  constructor(seed: number) {
    this.next = seededRandom(seed);
  }

  /** A whole number from 0, less than `below`. */
  random(below: number): number {
    return Math.floor(this.next() * below);
  }

  /** A linearizable register. Some answers are lost. */
  async execute(node: Node, operation: RegisterOperation): Promise<unknown> {
    await pause(this.random(20));
    if (!node.isUp) return new Promise(() => undefined);
    if (!this.isWritable) throw new ClusterError('CLUSTER_NO_LEADER', 'no leader');
    if (operation.type === 'read') return { type: 'done', register: this.register };
    if (operation.type !== 'write') throw new Error('jobs only read and write');
    const { condition, value } = operation;
    const expected = condition.type === 'revision' ? condition.revision : undefined;
    if (this.register?.revision !== expected) return { type: 'conflict', register: this.register };
    this.previous = this.register;
    this.register = { value, ttlMs: 0, revision: ++this.revision };
    for (const { job } of this.nodes) job.wakeScheduler(job.method.key);
    const { register } = this;
    await pause(this.random(20));
    if (this.losesAnswers || this.random(20) === 0)
      throw new ClusterError('CLUSTER_QUORUM_UNAVAILABLE', 'no answer');
    return { type: 'done', register };
  }

  async run(node: Node, { scheduledAt, signal }: ClusterTick): Promise<void> {
    const run: Run = { at: scheduledAt, node, state: 'running' };
    expect(this.runs.filter((other) => other.state === 'running' && other.node.isUp)).toEqual([]);
    this.runs.push(run);
    await pause(this.random(10) === 0 ? 3_000 : this.random(600));
    run.state = signal.aborted ? 'stopped' : 'done';
    if (this.random(2) === 0) signal.throwIfAborted();
  }
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** A tick in each second. */
function planOf(guarantee: CronGuarantee): JobSettings {
  return jobSettingsOf('* * * * * *', { missed: 'each', guarantee }, 'job');
}

/** Two minutes with failures, and some seconds without. */
async function simulate(seed: number, guarantee: CronGuarantee): Promise<World> {
  jest.useFakeTimers({ now: START });
  const world = new World(seed);
  const plan = planOf(guarantee);
  for (const name of ['a', 'b', 'c']) world.nodes.push(new Node(name, world, plan));
  const elect = () => {
    const up = world.nodes.filter(({ isUp }) => isUp);
    up[world.random(up.length)]?.lead(true);
  };
  elect();
  for (let step = 0; step < 40; step++) {
    await jest.advanceTimersByTimeAsync(world.random(6_000));
    const leader = world.nodes.find(({ isLeader }) => isLeader);
    const failure = world.random(5);
    if (failure === 0) leader?.crash();
    if (failure === 1) leader?.lead(false);
    if (failure === 2) world.isWritable = false;
    if (failure === 3) jest.setSystemTime(Date.now() + world.random(10_000) - 5_000);
    await jest.advanceTimersByTimeAsync(world.random(3_000));
    world.isWritable = true;
    if (failure === 0) world.nodes.push(new Node(`n${step}`, world, plan));
    if (failure < 2) elect();
  }
  await jest.advanceTimersByTimeAsync(60_000);
  for (const node of world.nodes) node.stop();
  return world;
}

describe('the jobs of several nodes', () => {
  afterEach(() => jest.useRealTimers());

  it('complete each tick in order, and only once if no leader dies inside it (C2 to C4)', async () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { runs } = await simulate(seed, 'atLeastOnce');
      // A node that crashes may have completed a tick without recording it.
      const isRepeated = ({ at, node }: Run, index: number) =>
        !node.isUp && runs.slice(index + 1).some((run) => run.at === at);
      const done = runs
        .filter((run, index) => run.state === 'done' && !isRepeated(run, index))
        .map(({ at }) => at);
      const [first = 0] = done;
      expect(done.length).toBeGreaterThan(50);
      expect({ seed, done }).toEqual({ seed, done: done.map((_, index) => first + index * 1_000) });
    }
  });

  it('start no run before a quorum has recorded it (C5)', async () => {
    jest.useFakeTimers({ now: START });
    const world = new World(1);
    world.isWritable = false;
    const node = new Node('a', world, planOf('atLeastOnce'));
    world.nodes.push(node);
    node.lead(true);
    await jest.advanceTimersByTimeAsync(10_000);
    expect(world.runs).toEqual([]);
    world.isWritable = true;
    await jest.advanceTimersByTimeAsync(10_000);
    expect(world.runs.length).toBeGreaterThan(0);
    node.stop();
  });

  it('continue on the next leader if the last one did not learn that it had claimed a tick (C4)', async () => {
    jest.useFakeTimers({ now: START });
    const world = new World(1);
    const [a, b] = ['a', 'b'].map((name) => new Node(name, world, planOf('atMostOnce'))) as [Node, Node];
    world.nodes.push(a, b);
    a.clock.learn('b', START, new Set(['b']));
    b.clock.learn('a', START, new Set(['a']));
    a.lead(true);
    await jest.advanceTimersByTimeAsync(1_900);
    world.losesAnswers = true;
    await jest.advanceTimersByTimeAsync(500);
    a.lead(false);
    world.losesAnswers = false;
    b.lead(true);
    await jest.advanceTimersByTimeAsync(10_000);
    const instants = world.runs.map(({ at }) => (at - START) / 1_000);
    expect(instants.length).toBeGreaterThan(5);
    expect(instants).toEqual(instants.map((_, index) => index + 1));
    for (const node of world.nodes) node.stop();
  });

  it('continue after another version has written a record that they cannot read (C4)', async () => {
    jest.useFakeTimers({ now: START });
    const world = new World(1);
    const node = new Node('a', world, planOf('atLeastOnce'));
    world.nodes.push(node);
    node.lead(true);
    await jest.advanceTimersByTimeAsync(3_500);
    const { register } = world;
    const before = world.runs.length;
    world.register = { value: StoreValue.of(null, 10).text, ttlMs: 0, revision: 1_000 };
    world.previous = world.register;
    await jest.advanceTimersByTimeAsync(5_000);
    expect(world.runs).toHaveLength(before);
    world.register = register;
    await jest.advanceTimersByTimeAsync(5_000);
    expect(world.runs.length).toBeGreaterThan(before + 3);
    node.stop();
  });

  it('follow the clocks of the other nodes if the one of the leader is wrong (C2)', async () => {
    jest.useFakeTimers({ now: START });
    const world = new World(1);
    const node = new Node('a', world, planOf('atLeastOnce'));
    world.nodes.push(node);
    for (const other of ['b', 'c']) node.clock.learn(other, START, new Set(['b', 'c']));
    node.lead(true);
    await jest.advanceTimersByTimeAsync(10_000);
    jest.setSystemTime(Date.now() + 3_600_000);
    await jest.advanceTimersByTimeAsync(10_000);
    node.stop();
    const last = world.runs.at(-1)?.at ?? 0;
    expect(last).toBeGreaterThan(START + 10_000);
    expect(last).toBeLessThanOrEqual(START + 20_000);
  });

  it('begin when a new leader knows the clocks of others, because its own may be wrong (C2)', async () => {
    jest.useFakeTimers({ now: START + 3_600_000 });
    const world = new World(1);
    const nodes = ['a', 'b', 'c'].map((name) => new Node(name, world, planOf('atLeastOnce')));
    world.nodes.push(...nodes);
    const [leader] = nodes as [Node];
    leader.lead(true);
    await jest.advanceTimersByTimeAsync(1_500);
    for (const other of ['b', 'c']) leader.clock.learn(other, START + 1_500, new Set(['b', 'c']));
    await jest.advanceTimersByTimeAsync(10_000);
    for (const node of nodes) node.stop();
    expect(world.runs.length).toBeGreaterThan(5);
    expect(world.runs.filter(({ at }) => at > START + 20_000)).toEqual([]);
  });

  it('start no tick twice with atMostOnce (C3)', async () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const started = (await simulate(seed, 'atMostOnce')).runs.map(({ at }) => at);
      expect({ seed, started }).toEqual({
        seed,
        started: [...new Set(started)].sort((one, other) => one - other),
      });
    }
  });
});
