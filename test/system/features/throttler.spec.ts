/** One client floods three processes over HTTP, and one of them is killed. */
import { forkNodes } from '../../support/fork-nodes.js';
import { until } from '../../support/until.js';

const LIMIT = 100;
const LANES = 4;

/** Number of allowed requests. */
async function flood(url: string, requests: number): Promise<number> {
  let allowed = 0;
  let left = requests;
  const lane = async () => {
    while (left-- > 0) {
      const { status } = await fetch(url);
      if (status === 200) allowed++;
      else expect(status).toBe(429);
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  return allowed;
}

it('allows little more than the limit, and remembers what a killed node has counted', async () => {
  const nodes = await forkNodes('throttled-node.mjs', ['a@shop', 'b@shop', 'c@shop'], {
    LIMIT: String(LIMIT),
  });
  try {
    await until('all are green', async () =>
      (await Promise.all(nodes.map((node) => node.ask('isGreen')))).every(Boolean),
    );
    const [first = '', ...others] = await Promise.all(nodes.map((node) => node.ask<string>('url')));
    const before = await flood(first, LIMIT / 2);
    await nodes[0]?.end();
    const after = await Promise.all(others.map((url) => flood(url, LIMIT)));
    const allowed = after.reduce((sum, one) => sum + one, before);
    expect(allowed).toBeGreaterThanOrEqual(LIMIT);
    // If the killed node has led, the others count alone until they have elected another one.
    expect(allowed).toBeLessThan(LIMIT * 1.5);
  } finally {
    await Promise.all(nodes.map((node) => node.end()));
  }
});
