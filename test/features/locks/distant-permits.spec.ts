import { ClusterLocks } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

const [PERMITS, CALLS, WORK_MS, ANSWER_MS] = [30, 120, 400, 20];

let cluster: ClusterTestingModule;

afterEach(() => cluster.close());

it('Z6: waiting calls of a mesh fill all free permits in their order, although the leader is far away', async () => {
  cluster = await ClusterTestingModule.start({ seed: 1, module: (node) => ({ imports: [node] }) });
  const locksOf = (at: number): ClusterLocks => (cluster.nodes[at % 3] as TestNode).get(ClusterLocks);
  const { runtime } = locksOf(0)['decisions'];
  const held = await cluster.finish(
    Promise.all(Array.from({ length: PERMITS }, () => locksOf(0).acquire('pdf', { permits: PERMITS }))),
  );
  for (const at of cluster.nodes.keys()) {
    const { registers } = locksOf(at)['decisions'];
    const [begin, cancel] = [registers.begin.bind(registers), registers.cancel.bind(registers)];
    const cancelled = new Set<number>();
    registers.cancel = (id: number) => {
      cancelled.add(id);
      cancel(id);
    };
    registers.begin = (
      operation: unknown,
      timeoutMs: number,
      call: Record<'settle' | 'stop', (end: unknown) => void>,
    ) => {
      const id: number = begin(operation, timeoutMs, {
        settle: (outcome: unknown) =>
          void runtime.after(ANSWER_MS, () => cancelled.has(id) || call.settle(outcome)),
        stop: (error: unknown) => call.stop(error),
      });
      return id;
    };
  }
  const order: number[] = [];
  const calls: Promise<void>[] = [];
  for (let place = 0; place < CALLS; place++) {
    const work = (): Promise<void> => {
      order.push(place);
      return new Promise((resolve) => runtime.after(WORK_MS, resolve));
    };
    calls.push(locksOf(place % 7).run('pdf', work, { permits: PERMITS }));
    await cluster.advance(1);
  }
  const since = cluster.now;
  for (const lock of held) void lock?.release();
  await cluster.finish(Promise.all(calls));
  expect(cluster.now - since).toBeLessThan((1.5 * CALLS * WORK_MS) / PERMITS);
  expect(order.filter((place, at) => Math.floor(place / PERMITS) !== Math.floor(at / PERMITS))).toEqual([]);
});
