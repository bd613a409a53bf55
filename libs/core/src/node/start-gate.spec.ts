import { VirtualTime } from '../support/virtual-time.js';
import { StartGate } from './start-gate.js';

function createGate() {
  const time = new VirtualTime();
  const gate = new StartGate(time.runtime);
  const node = { hasStore: false };
  gate.define('store', () => node.hasStore);
  return { time, gate, node };
}

it('N15: wakes its callers in their order, without time passing', async () => {
  const { gate, node } = createGate();
  const woken: number[] = [];
  const waits = [900, 100, 500].map((ms) => gate.until('store', { ms }).then(() => woken.push(ms)));
  await Promise.resolve();
  expect(woken).toEqual([]);
  node.hasStore = true;
  gate.review();
  await Promise.all(waits);
  expect(woken).toEqual([900, 100, 500]);
});

it('N15: a wait ends at its deadline, with its signal, and with the shutdown', async () => {
  const { time, gate, node } = createGate();
  const controller = new AbortController();
  const [timed, aborted, endless, lasting] = [
    gate.until('store', { ms: 100 }),
    gate.until('store', { signal: controller.signal }),
    gate.until('store'),
    gate.until('store', { outlastsShutdown: true }),
  ];
  await time.advance(100);
  expect(await timed).toBe(false);
  controller.abort();
  expect(await aborted).toBe(false);
  gate.close();
  expect(await endless).toBe(false);
  node.hasStore = true;
  gate.review();
  expect(await lasting).toBe(true);
});
