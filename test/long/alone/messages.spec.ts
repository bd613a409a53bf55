/** Large messages and killed nodes delay little else. */
import { quantile, withRoom } from '../../support/until.js';
import { cast, type Ended } from '../../system/features/three-buses.js';

/** Measurements with and without load take turns of this length. */
const SLICE_MS = 250;
const TURNS = 40;

describe('messages between processes', () => {
  it('of 1 MB do not delay writes to the store for long (B7)', async () => {
    const [a] = cast();
    const alone: number[] = [];
    const beside: number[] = [];
    // Both take turns, so that other load on the machine delays both. The first turn only compiles the code.
    for (let turn = 0; turn <= TURNS; turn++) {
      const writes = await a.ask<number[]>('writes', SLICE_MS);
      const [writesBeside] = await Promise.all([
        a.ask<number[]>('writes', SLICE_MS),
        a.ask('bodies', 'b@bus', 1_000_000, SLICE_MS),
      ]);
      if (turn === 0) continue;
      alone.push(...writes);
      beside.push(...writesBeside);
    }
    const show = (times: readonly number[]) =>
      `${quantile(times, 0.99).toFixed(1)} ms (${times.length} writes)`;
    console.log(`p99 of a write: ${show(alone)} alone, ${show(beside)} beside bodies of 1 MB`);
    expect(quantile(beside, 0.99) / quantile(alone, 0.99)).toBeLessThanOrEqual(withRoom(2));
  });

  it('that wait for a node fail when it is killed, all within 250 ms (B2)', async () => {
    const [a, b] = cast();
    const ended = a.ask<Ended>('requests', 'b@bus', 'hang', 64, 20_000);
    await a.ask('requests', 'b@bus', 'fail', 1, 5_000);
    const killed = Date.now();
    b.signal('SIGKILL');
    const { ends, at } = await ended;
    console.log(`64 requests ended ${at - killed} ms after the kill`);
    expect(ends).toEqual(Array.from({ length: 64 }, () => 'CLUSTER_NODE_DOWN'));
    expect(at - killed).toBeLessThan(withRoom(250));
  });
});
