/**
 * Elections by name under faults: all nodes are in one process, so the test sees at each instant how many of them lead (L1).
 * `ELECTIONS_SECONDS` sets the duration, `ELECTIONS_SEED` repeats the faults of a run.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { ClusterLeadership, ClusterOptions } from '@nest-cluster/core';
import { seededRandom } from '@nest-cluster/protocol';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';

const NAMES = Array.from({ length: 10 }, (_, index) => `election-${index}`);
const seconds = Number(process.env['ELECTIONS_SECONDS'] ?? 60);
const seed = Number(process.env['ELECTIONS_SEED'] ?? randomInt(2 ** 31));

/** Looks at all nodes that ever ran, also while they stop. */
class Observer {
  readonly problems = new Set<string>();
  terms = 0;
  private readonly seen: (readonly [string, ClusterLeadership])[] = [];
  private readonly tokens = new Map<string, number>();
  private readonly timer = setInterval(() => this.look(), 1);

  join({ name, leadership }: TestNode): void {
    this.seen.push([name, leadership]);
    for (const election of NAMES) leadership.election(election);
  }

  end(): void {
    clearInterval(this.timer);
  }

  private look(): void {
    for (const name of NAMES) {
      const leaders = this.seen.filter(([, leadership]) => leadership.election(name).isLeader());
      if (leaders.length > 1)
        this.problems.add(`${name} is led by ${leaders.map(([node]) => node).join(' and ')}`);
      const token = leaders[0]?.[1].election(name).token ?? 0;
      const last = this.tokens.get(name) ?? 0;
      if (token === 0 || token === last) continue;
      if (token < last) this.problems.add(`${name}: the token ${token} follows ${last}`);
      this.tokens.set(name, token);
      this.terms++;
    }
  }
}

describe(`elections by name under faults, seed ${seed}`, () => {
  let cluster: ClusterTestingModule;
  let observer: Observer;

  const start = async (nodes: number, options: ClusterOptions): Promise<void> => {
    cluster = await ClusterTestingModule.start({ nodes, options, module: (node) => ({ imports: [node] }) });
    observer = new Observer();
    for (const node of cluster.nodes) observer.join(node);
  };
  const restart = async (node: TestNode): Promise<void> => {
    await node.start();
    observer.join(node);
  };
  const allLed = (): Promise<true> =>
    until('each election has a leader', () =>
      NAMES.every((name) =>
        cluster.nodes.some((node) => node.isRunning && node.leadership.election(name).isLeader()),
      ),
    );
  const isolate = (node: TestNode): void => {
    const others = cluster.nodes.filter((other) => other !== node);
    cluster.split(
      [node.name],
      others.map(({ name }) => name),
    );
  };

  afterEach(async () => {
    observer.end();
    await cluster.close();
  });

  it('a node that is cut off while all others lose their memory leads alone', async () => {
    await start(3, { leadership: { leaseMs: 2_000, renewMs: 500 } });
    await allLed();
    const [kept, ...others] = cluster.nodes as [TestNode, ...TestNode[]];
    cluster.split(...cluster.nodes.map(({ name }) => [name]));
    await Promise.all(others.map((node) => node.stop()));
    cluster.heal();
    isolate(kept);
    await Promise.all(others.map((node) => restart(node)));
    await allLed();
    cluster.heal();
    await allLed();
    expect([...observer.problems]).toEqual([]);
  }, 120_000);

  it(
    'nodes stop, crash and are cut off at random',
    async () => {
      await start(5, { rebalanceAfterMs: 1_500 });
      const random = seededRandom(seed);
      const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item;
      for (const end = Date.now() + seconds * 1_000; Date.now() < end; await pause(random() * 1_500)) {
        const running = cluster.nodes.filter((node) => node.isRunning);
        const node = pick(running);
        const dice = random();
        if (running.length <= 3) await restart(pick(cluster.nodes.filter((other) => !other.isRunning)));
        else if (dice < 0.3) await node.stop();
        else if (dice < 0.5) node.leadership.election(pick(NAMES)).stepDown();
        else {
          isolate(node);
          await pause(random() * 3_000);
          // No other node learns of this shutdown, as after a crash.
          if (dice < 0.75) await node.stop();
          cluster.heal();
        }
      }
      for (const node of cluster.nodes) if (!node.isRunning) await restart(node);
      await allLed();
      expect([...observer.problems]).toEqual([]);
      expect(observer.terms).toBeGreaterThan(NAMES.length);
    },
    seconds * 1_000 + 120_000,
  );
});
