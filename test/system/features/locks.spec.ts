/** Locks and counters of real processes that are stopped or killed (K1, X1 to X5). */
import { DemoCluster } from '../../support/demo-cluster.js';
import type { DemoNode } from '../../support/demo-node.js';
import { until } from '../../support/until.js';

interface Held {
  readonly token: number;
  readonly from: number;
  readonly until: number;
}

describe('locks between processes', () => {
  let cluster: DemoCluster;

  beforeEach(async () => {
    cluster = await DemoCluster.start(3, { DEMO_CHAOS: '1' });
  });

  afterEach(() => cluster.stop());

  async function post<T>(node: DemoNode, path: string): Promise<T> {
    const response = await node.fetch(path, { method: 'POST' });
    if (!response.ok) throw new Error(`${node.name}: ${path}: ${response.status} ${await response.text()}`);
    return (await response.json()) as T;
  }

  const hold = async (node: DemoNode, ms: number): Promise<Held | null> =>
    (await post<{ held: Held | null }>(node, `/demo/locks/a?ms=${ms}`)).held;

  /** Repeats the call until the lock was free. */
  const holdLater = (node: DemoNode, ms: number): Promise<Held> =>
    until('the lock is free', async () => (await hold(node, ms)) ?? false) as Promise<Held>;

  async function followers(): Promise<[DemoNode, DemoNode]> {
    const leader = await cluster.settled();
    return cluster.others(leader) as [DemoNode, DemoNode];
  }

  it('X1, X2: a stopped holder loses its lock before another process gets it', async () => {
    const [first, second] = await followers();
    const stopped = hold(first, 60_000);
    await until('the lock is taken', async () => (await hold(second, 1)) === null);
    first.signal('SIGSTOP');
    const next = await holdLater(second, 10);
    first.signal('SIGCONT');
    const lost = (await stopped) as Held;
    expect(lost.until).toBeLessThan(next.from);
    expect(lost.token).toBeLessThan(next.token);
  });

  it('K3, X5: no increment and no lock is lost when the leader is killed', async () => {
    const leader = await cluster.settled();
    const [first, second] = cluster.others(leader) as [DemoNode, DemoNode];
    const held = hold(first, 3_000);
    await until('the lock is taken', async () => (await hold(second, 1)) === null);
    const counts: number[] = [];
    let isOver = false;
    const counting = [first, second, first, second].map(async (node) => {
      while (!isOver) {
        const { value } = await post<{ value: number }>(node, '/demo/counters/a').catch(() => ({ value: 0 }));
        if (value > 0) counts.push(value);
      }
    });
    await until('they count', () => counts.length > 20);
    await leader.end('SIGKILL');
    const before = counts.length;
    await until('they count with the next leader', () => counts.length > before + 20);
    isOver = true;
    await Promise.all(counting);
    expect(new Set(counts).size).toBe(counts.length);
    const { until: end } = (await held) as Held;
    expect((await holdLater(second, 1)).from).toBeGreaterThan(end);
  });
});
