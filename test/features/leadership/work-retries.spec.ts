import { Injectable } from '@nestjs/common';
import {
  LeaderOnly,
  OnElectionAcquired,
  OnHandlerFailed,
  OnLeadershipAcquired,
  OnLeadershipLost,
  OnElectionLost,
  type HandlerFailedEvent,
  type Leadership,
} from '@nest-cluster/core';
import { RUNTIME, Task, type Runtime } from '@nest-cluster/core/internal';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { throwError } from 'rxjs';

interface Term {
  readonly token: number;
  readonly signal: AbortSignal;
  readonly election?: string;
}

const REFUSED = new Error('ECONNREFUSED');
const fail = (): never => {
  throw REFUSED;
};
const untilAborted = ({ signal }: Term): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener('abort', resolve));

let cluster: ClusterTestingModule;
let lines: string[];
let sleep: (ms: number) => Promise<void>;

async function start(backend: 'mesh' | 'engine', provider: new () => object, nodes = 3): Promise<void> {
  lines = [];
  const note = (line: unknown): void => void lines.push(String(line));
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    seed: 1,
    backend,
    nodes,
    options: { rebalanceAfterMs: 3_600_000 },
    logger: { log: () => undefined, warn: note, error: note },
    module: (node) => ({ imports: [node], providers: [provider] }),
  });
  // This timer must outlive each node.
  const clock = cluster.nodes[0]!.get<Runtime>(RUNTIME);
  sleep = (ms) => new Promise((resolve) => clock.after(ms, resolve));
}
const listBlocked = (node: TestNode): string[] =>
  node.cluster.warnings.filter(({ code }) => code === 'CLUSTER_JOB_BLOCKED').map(({ message }) => message);

/** The mutant of L12. */
function forgetRunningCalls(): void {
  const begin = Reflect.get(Task.prototype, 'begin');
  jest.spyOn(Task.prototype, 'begin').mockImplementation(function (this: Task, event) {
    return begin.call(Object.assign(this, { isRunning: false }), event);
  });
}

afterEach(() => jest.restoreAllMocks());
afterEach(() => cluster.close());

describe.each([
  ['mesh', undefined],
  ['engine', undefined],
  ['mesh', 'feed'],
] as const)('L12: retry on the %s, in the election %s', (backend, election) => {
  const OnAcquired = election ? OnElectionAcquired(election) : OnLeadershipAcquired();
  const OnLost = election ? OnElectionLost(election) : OnLeadershipLost();
  let work: ((term: Term) => unknown) | undefined;
  let calls: { at: number; term: Term }[];
  let failures: HandlerFailedEvent[];
  let losses: number;
  let leader: TestNode;

  @Injectable()
  class Feed {
    @OnAcquired
    follow(term: Term): unknown {
      if (work) calls.push({ at: cluster.now, term });
      return work?.(term);
    }

    @OnLost
    countLoss(): void {
      losses++;
    }

    @OnHandlerFailed()
    noteFailure(event: HandlerFailedEvent): void {
      failures.push(event);
    }
  }

  const leadershipOf = ({ leadership }: TestNode): Leadership =>
    election ? leadership.election(election) : leadership;
  const findLeader = () => cluster.nodes.find((node) => node.isRunning && leadershipOf(node).isLeader());
  const listDelays = () => calls.slice(1).map(({ at }, index) => Math.round((at - calls[index]!.at) / 1_000));

  /** Begins a new term, whose calls do this work. */
  async function lead(act: (term: Term) => unknown, nodes = 3): Promise<void> {
    [work, calls, failures] = [undefined, [], []];
    await start(backend, Feed, nodes);
    await cluster.eventually('a node leads', () => findLeader() !== undefined);
    await cluster.advance(2_000);
    work = act;
    leadershipOf(findLeader()!).stepDown();
    await cluster.eventually('the work has begun', () => calls.length > 0);
    [leader, losses] = [findLeader()!, 0];
  }

  async function delayRenewal(): Promise<void> {
    const { signal } = leadershipOf(leader);
    signal.addEventListener('abort', () => cluster.heal());
    cluster.split(
      [leader.name],
      cluster.nodes.filter((node) => node !== leader).map(({ name }) => name),
    );
    await cluster.eventually('the work is aborted', () => signal.aborted);
  }

  it('repeats each kind of failure with a new signal, until a call returns', async () => {
    const steps = [fail, () => Promise.reject(REFUSED), () => throwError(() => REFUSED), () => undefined];
    await lead(() => steps[calls.length - 1]!(), 1);
    const { signal, token } = leadershipOf(leader);
    await cluster.advance(70_000);
    expect(listDelays()).toEqual([1, 2, 4]);
    expect(calls.map(({ term }) => [term.token, term.signal.aborted])).toEqual(
      [true, true, true, false].map((isAborted) => [token, isAborted]),
    );
    expect(failures.map(({ error, handler }) => [error, handler])).toEqual(
      Array(3).fill([REFUSED, 'Feed.follow()']),
    );
    expect(lines.filter((line) => /Feed.follow\(\) failed.*ECONNREFUSED/.test(line))).toHaveLength(3);
    expect([losses, signal.aborted, listBlocked(leader)]).toEqual([0, false, []]);
    leadershipOf(leader).stepDown();
    expect(calls[3]!.term.signal.aborted).toBe(true);
  });

  it('warns after a minute, until a call has lasted for 30 s', async () => {
    await lead(fail, 1);
    await cluster.advance(58_000);
    expect(listBlocked(leader)).toEqual([]);
    await cluster.advance(40_000);
    expect(listDelays()).toEqual([1, 2, 4, 8, 16, 30, 30]);
    expect(listBlocked(leader)).toEqual([expect.stringMatching(/Feed.follow\(\).*ECONNREFUSED/)]);
    expect(lines.filter((line) => line.includes('has kept failing'))).toHaveLength(1);
    work = () => sleep(35_000).then(fail);
    await cluster.eventually('the next call begins', () => calls.length === 9, 31_000);
    await cluster.advance(28_000);
    expect(listBlocked(leader)).toHaveLength(1);
    await cluster.advance(15_000);
    expect([listDelays().at(-1), listBlocked(leader)]).toEqual([36, []]);
  });

  it.each(['a call returns', 'the term ends'])('ends the warning when %s', async (cause) => {
    await lead(fail, 1);
    await cluster.advance(65_000);
    expect(listBlocked(leader)).toHaveLength(1);
    work = () => undefined;
    if (cause === 'the term ends') leadershipOf(leader).stepDown();
    else await cluster.eventually('the call has returned', () => calls.length === 8, 31_000);
    expect(listBlocked(leader)).toEqual([]);
  });

  it.each(['a shutdown', 'stepDown()'])('does not hold up %s with a delay', async (cause) => {
    await lead(fail);
    await cluster.advance(32_000);
    const [since, before] = [cluster.now, calls.length];
    work = untilAborted;
    if (cause === 'a shutdown') await leader.stop();
    else leadershipOf(leader).stepDown();
    await cluster.eventually('the next leader works', () => calls.length > before);
    expect(cluster.now - since).toBeLessThan(1_000);
    await cluster.advance(35_000);
    expect(calls).toHaveLength(before + 1);
  });

  it('L4: lets the next leader wait for a repeated call', async () => {
    await lead((term) => (calls.length === 1 ? fail() : untilAborted(term).then(() => sleep(7_000))));
    await cluster.advance(2_000);
    const since = cluster.now;
    leadershipOf(leader).stepDown();
    work = untilAborted;
    await cluster.eventually('the next leader works', () => calls.length === 3);
    expect(calls[2]!.at - since).toBeGreaterThanOrEqual(7_000);
  });

  it('L10: ends the attempts at a late renewal, and begins anew', async () => {
    await lead(fail);
    await cluster.advance(32_000);
    const before = calls.length;
    work = untilAborted;
    await delayRenewal();
    await cluster.advance(40_000);
    expect([calls.length, losses]).toEqual([before + 1, 1]);
    expect(calls.at(-1)!.term).toMatchObject({ token: calls[0]!.term.token, signal: { aborted: false } });
  });

  it('L10: waits for a call that ignores its signal, and warns meanwhile', async () => {
    let end = (): void => undefined;
    await lead(() => new Promise<void>((resolve) => (end = resolve)));
    await delayRenewal();
    await cluster.advance(25_000);
    expect([calls.length, listBlocked(leader)]).toEqual([1, [expect.stringContaining('has not begun')]]);
    work = untilAborted;
    end();
    await cluster.advance(100);
    expect([calls.length, listBlocked(leader)]).toEqual([2, []]);
  });

  it.each([
    ['never overlaps two calls', false, 1],
    ['a mutant that forgets the running call overlaps them', true, 2],
  ])('%s', async (_what, isMutant, expected) => {
    let [running, mostRunning] = [0, 0];
    await lead(() => {
      mostRunning = Math.max(mostRunning, ++running);
      return sleep(20_000).finally(() => running--);
    });
    if (isMutant) forgetRunningCalls();
    await delayRenewal();
    await cluster.advance(25_000);
    expect([calls.length, mostRunning]).toEqual([2, expected]);
  });
});

it('L12: runs the elections of one pattern at once, also with @LeaderOnly()', async () => {
  const calls: string[] = [];
  @Injectable()
  class Feeds {
    @OnElectionAcquired('feed:*')
    async follow(term: Term): Promise<void> {
      calls.push(term.election!);
      await (term.election === 'feed:broken' ? fail() : untilAborted(term));
    }

    @OnElectionAcquired('mail', { retry: true })
    @LeaderOnly('mail')
    async send(term: Term): Promise<void> {
      calls.push('mail');
      await (calls.filter((name) => name === 'mail').length === 1 ? fail() : untilAborted(term));
    }
  }
  await start('mesh', Feeds, 1);
  for (const name of ['broken', 'a', 'b']) cluster.nodes[0]!.leadership.election(`feed:${name}`);
  await cluster.advance(5_000);
  expect(calls.sort()).toEqual(['feed:a', 'feed:b', ...Array(3).fill('feed:broken'), 'mail', 'mail']);
  expect(
    lines.filter((line) => line.includes('Feeds.send()') || line.includes('nothing awaits')),
  ).toHaveLength(1);
});

it('does not repeat a call with retry: false, and names the option', async () => {
  const follow = jest.fn(fail);
  @Injectable()
  class Feed {
    @OnLeadershipAcquired({ retry: false })
    @OnElectionAcquired('feed', { retry: false })
    follow(): void {
      follow();
    }
  }
  await start('mesh', Feed, 1);
  await cluster.advance(10_000);
  expect(follow).toHaveBeenCalledTimes(2);
  expect(listBlocked(cluster.nodes[0]!)).toEqual([
    expect.stringMatching(/leads the cluster.*retry: false/),
    expect.stringMatching(/leads feed.*retry: false/),
  ]);
});

it('L12: retries 200 failing elections under one warning, which pushes out no other', async () => {
  const calls = new Map<string, number>();
  const broken = new Set(Array.from({ length: 200 }, (_, index) => `feed:${index}`));
  @Injectable()
  class Feeds {
    @OnElectionAcquired()
    follow({ election }: Term): void {
      calls.set(election!, (calls.get(election!) ?? 0) + 1);
      if (broken.has(election!)) fail();
    }

    @OnLeadershipAcquired({ retry: false })
    prepare(): void {
      fail();
    }
  }
  await start('mesh', Feeds, 1);
  const node = cluster.nodes[0]!;
  for (const name of broken) node.leadership.election(name);
  await cluster.advance(100_000);
  expect([calls.size, new Set(calls.values())]).toEqual([200, new Set([8])]);
  const blocked = [expect.stringContaining('Feeds.prepare()'), expect.stringContaining('Feeds.follow()')];
  expect(listBlocked(node).slice(0, 3)).toEqual(blocked);
  expect(lines.filter((line) => line.includes('has kept failing'))).toHaveLength(1);
  for (const name of broken) if (name !== 'feed:7') broken.delete(name);
  await cluster.advance(30_000);
  expect(listBlocked(node)).toEqual([blocked[0], expect.stringContaining('leads feed:7,')]);
  broken.clear();
  await cluster.advance(30_000);
  expect(listBlocked(node)).toEqual([blocked[0]]);
});
