/**
 * Campaigns for indexed schedules, with whole applications in virtual time and random delays. Each resolves with the violations of its
 * rule, and each mutant breaks that rule in one method.
 */
import { Injectable } from '@nestjs/common';
import { ClusterCrons, OnClusterSchedule, type ClusterTick } from '@nest-cluster/core';
import { seededRandom } from '@nest-cluster/protocol';
import { ClusterTestingModule, MemoryTransaction, type TestNode } from '@nest-cluster/testing';

// A simulation takes minutes on a busy machine.
jest.setTimeout(600_000);

const DAY_MS = 86_400_000;
const CONCURRENCY = 20;
/** The waiting schedules of a window, and those that run or record their results. */
const HELD_MAX = 500 + 4 * CONCURRENCY;
/** A due schedule starts within this time, in milliseconds. */
const START_MS = 2_500;
const LONG_SEEDS = [2, 3, 4, 5, 6, 7];

interface Stage {
  readonly cluster: ClusterTestingModule;
  /** The starts of the runs, by name. */
  readonly runs: ReadonlyMap<string, readonly number[]>;
  readonly below: (bound: number) => number;
  readonly anyNode: () => TestNode;
  readonly violations: Set<string>;
}

type Campaign = (stage: Stage) => Promise<void>;
type Method = (this: object, ...args: unknown[]) => unknown;
type Methods = Record<string, Method>;

/** Replaces a method of a part of the index in all nodes. */
interface Mutant {
  readonly fault: string;
  readonly campaign: Campaign;
  readonly violation: string;
  readonly part: string;
  readonly method: string;
  readonly replace: (original: Method) => Method;
}

const schedule = (node: TestNode, name: string, at: number, transaction?: object): Promise<void> =>
  node.get(ClusterCrons).schedule('seat', { name, at }, { transaction });

/** A private part of a node, by its path from `ClusterCrons`. */
const partOf = (node: TestNode, path: string): Methods =>
  path
    .split('.')
    .reduce<object>((part, name) => Reflect.get(part, name) as object, node.get(ClusterCrons)) as Methods;

async function run(campaign: Campaign, seed: number, mutant?: Mutant): Promise<string[]> {
  const runs = new Map<string, number[]>();
  @Injectable()
  class Handler {
    @OnClusterSchedule('seat', { concurrency: CONCURRENCY })
    run({ name }: ClusterTick): void {
      runs.set(name, [...(runs.get(name) ?? []), cluster.now]);
    }
  }
  const cluster = await ClusterTestingModule.start({
    seed,
    backend: 'engine',
    options: { schedules: 'indexed' },
    module: (node) => ({ imports: [node], providers: [Handler] }),
  });
  try {
    const random = seededRandom(seed);
    const below = (bound: number): number => Math.floor(random() * bound);
    const anyNode = (): TestNode => cluster.nodes[below(cluster.nodes.length)]!;
    const violations = new Set<string>();
    if (mutant) {
      const methods = Object.getPrototypeOf(
        partOf(
          cluster.nodes[0]!,
          mutant.part.startsWith('opened') ? `records.index.${mutant.part}` : mutant.part,
        ),
      ) as Methods;
      const replacement = mutant.replace(methods[mutant.method]!);
      jest.spyOn(methods, mutant.method).mockImplementation(replacement);
    }
    await cluster.advance(1_000);
    cluster.engine.fault = ({ part }) =>
      part === 'schedules' ? { delayMs: below(20), answerMs: below(20) } : undefined;
    await campaign({ cluster, runs, below, anyNode, violations });
    return [...violations];
  } finally {
    await cluster.close();
  }
}

/** Q9: no node holds more than a window, while more are due than fit, and after a start. */
const holdFew: Campaign = async ({ cluster, runs, below, anyNode, violations }) => {
  const check = (): void => {
    for (const node of cluster.nodes)
      if ([...(partOf(node, 'records')['keysOf']!('schedule:seat') as Iterable<string>)].length > HELD_MAX)
        violations.add('a node holds more than a window');
  };
  const count = HELD_MAX + 20 + below(50);
  const at = cluster.now + 1_500;
  const make = (node: TestNode, prefix: string, time: number): Promise<void>[] =>
    Array.from({ length: count }, (_, index) =>
      schedule(node, prefix + index, time).then(() => void (index % 50 || check())),
    );
  await cluster.finish(
    Promise.all([...make(cluster.leader!, 'due', at), ...make(anyNode(), 'far', at + DAY_MS)]),
  );
  const restarted = cluster.leader!;
  await restarted.stop();
  await restarted.start();
  await cluster.eventually('the due ones have run', () => (check(), runs.size === count), 60_000);
};

/** Q10: calls take effect at their commit, and a transaction holds up no other schedule, also while a call waits for it. */
const followTransactions: Campaign = async ({ cluster, runs, below, anyNode, violations }) => {
  /** When each schedule must start; null if it must not. */
  const owed = new Map<string, number | null>();
  const blocked: Promise<unknown>[] = [];
  for (let round = 0; round < 4; round++) {
    const [made, cancelled, free] = [`made${round}`, `cancelled${round}`, `free${round}`];
    const [node, transaction, commits] = [anyNode(), new MemoryTransaction(), round % 2 === 0];
    await cluster.finish(schedule(anyNode(), cancelled, cluster.now + 500));
    await cluster.finish(schedule(node, made, cluster.now, transaction));
    await cluster.finish(node.get(ClusterCrons).cancel('seat', cancelled, { transaction }));
    blocked.push(Promise.allSettled([node.get(ClusterCrons).run('seat', cancelled)]));
    owed.set(free, cluster.now);
    blocked.push(Promise.allSettled([schedule(node, free, cluster.now)]));
    await cluster.advance(START_MS + 500 + below(1_000));
    if (commits) transaction.commit();
    else transaction.rollback();
    owed.set(made, commits ? cluster.now : null).set(cancelled, commits ? null : cluster.now);
  }
  await cluster.finish(Promise.all(blocked));
  await cluster.advance(START_MS);
  for (const [name, from] of owed) {
    const [start] = runs.get(name) ?? [];
    if (from === null && start !== undefined) violations.add('a schedule ran against its transaction');
    if (from !== null && (start ?? Infinity) < from) violations.add('a schedule ran before the commit');
    if (from !== null && (start ?? Infinity) > from + START_MS) violations.add('a schedule was held up');
  }
};

/** Q11: a node warns after a fail-over if it has lost one of its calls, and not otherwise. Answers get lost before it. */
const reportLosses: Campaign = async ({ cluster, below, violations }) => {
  const { engine, nodes } = cluster;
  const at = cluster.now + DAY_MS;
  const warns = (node: TestNode): boolean =>
    node.cluster.warnings.some(({ message }) => message.includes('has lost schedules'));
  const loseAnswerTo = async (node: TestNode): Promise<void> => {
    const { fault } = engine;
    engine.fault = ({ part, type }) =>
      part === 'schedules' && type === 'write' ? { loses: 'answer' } : undefined;
    await cluster.finish(schedule(node, `unknown of ${node.name}`, at).catch(() => undefined));
    engine.fault = fault;
  };
  for (const node of nodes) await cluster.finish(schedule(node, `kept of ${node.name}`, at));
  await cluster.advance(10_000 + below(5_000));
  const first = below(nodes.length);
  const [maker, canceller, idle] = [0, 1, 2].map((place) => nodes[(first + place) % nodes.length]) as [
    TestNode,
    TestNode,
    TestNode,
  ];
  await loseAnswerTo(idle);
  engine.restart();
  await cluster.advance(10_000);
  if (nodes.some(warns)) violations.add('a node warns without a loss');
  await loseAnswerTo(maker);
  const failOver = engine.cutReplica();
  await cluster.finish(schedule(maker, 'lost', at));
  await cluster.finish(canceller.get(ClusterCrons).cancel('seat', `kept of ${idle.name}`));
  failOver();
  await cluster.advance(10_000);
  if (warns(idle)) violations.add('a node warns without a loss');
  if (!warns(maker)) violations.add('a lost schedule was not reported');
  if (!warns(canceller)) violations.add('a lost cancellation was not reported');
};

const MUTANTS: readonly Mutant[] = [
  {
    fault: 'keeps each schedule that it writes (Q9)',
    campaign: holdFew,
    violation: 'a node holds more than a window',
    part: 'opened.window',
    method: 'admits',
    replace: () => () => true,
  },
  {
    fault: 'writes outside the transaction (Q10)',
    campaign: followTransactions,
    violation: 'a schedule ran against its transaction',
    part: 'opened.indexed',
    method: 'storeIn',
    replace: () =>
      function () {
        return this;
      },
  },
  {
    fault: 'makes the calls for all names in one order (Q10)',
    campaign: followTransactions,
    violation: 'a schedule was held up',
    part: 'writer.order',
    method: 'run',
    replace: (original) =>
      function (method, _name, ...rest) {
        return original.call(this, method, '', ...rest);
      },
  },
  {
    fault: 'does not compare its witness (Q11)',
    campaign: reportLosses,
    violation: 'a lost cancellation was not reported',
    part: 'opened.requests.witness',
    method: 'noteSchedules',
    replace: () => () => undefined,
  },
  {
    fault: 'acknowledges calls whose witness was refused (Q11)',
    campaign: reportLosses,
    violation: 'a lost schedule was not reported',
    part: 'opened.requests',
    method: 'repeatWitness',
    replace: () => () => undefined,
  },
];

afterEach(() => jest.restoreAllMocks());

describe('indexed schedules', () => {
  for (const [rule, campaign] of Object.entries({ Q9: holdFew, Q10: followTransactions, Q11: reportLosses }))
    for (const seed of [1, ...LONG_SEEDS])
      it(`keep ${rule} with the seed ${seed}`, async () => expect(await run(campaign, seed)).toEqual([]));

  for (const mutant of MUTANTS)
    it(`fail if a node ${mutant.fault}`, async () =>
      expect(await run(mutant.campaign, 1, mutant)).toContain(mutant.violation));
});
