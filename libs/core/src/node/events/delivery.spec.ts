/** Events reach a listener one at a time and in order (N4, S6). */
import { Delivery } from './delivery.js';
import { messageOf } from '../../support/unknown-value.js';
import { within } from '../../support/with-timeout.js';
import { NODE_RUNTIME } from '../../support/runtime.js';

const turn = () => new Promise((resolve) => setImmediate(resolve));

function rig(listener: (event: number, deliver: (event: number) => void) => unknown) {
  const failed: unknown[] = [];
  const delivery: Delivery<number> = new Delivery((event) => listener(event, deliver), {
    failed: (error) => failed.push(error),
    overflowed: () => failed.push('overflowed'),
  });
  const deliver = (event: number) => delivery.deliver(event);
  return { deliver, failed };
}

describe('Delivery', () => {
  it('delivers events that the listener causes after those that are queued', async () => {
    const received: number[] = [];
    const { deliver } = rig(async (event, bring) => {
      received.push(event);
      if (event === 1) bring(10);
      await turn();
    });
    for (const event of [0, 1, 2]) deliver(event);
    while (received.length < 4) await turn();
    expect(received).toEqual([0, 1, 2, 10]);
  });

  it('does not call a listener that is still running', () => {
    const trace: string[] = [];
    const { deliver } = rig((event, bring) => {
      trace.push(`${event} begins`);
      if (event === 1) bring(2);
      trace.push(`${event} ends`);
    });
    deliver(1);
    expect(trace).toEqual(['1 begins', '1 ends', '2 begins', '2 ends']);
  });

  it('continues after any kind of failure', async () => {
    const received: number[] = [];
    const oddities = [
      () => Promise.reject(Object.create(null)),
      () => {
        throw Object.create(null);
      },
      () => ({
        // oxlint-disable-next-line unicorn/no-thenable -- not a real promise
        then() {
          throw new Error('no promise');
        },
      }),
      () => undefined,
    ];
    const { deliver, failed } = rig((event) => {
      received.push(event);
      return oddities[event]?.();
    });
    for (const event of oddities.keys()) deliver(event);
    while (received.length < oddities.length) await turn();
    expect(received).toEqual([0, 1, 2, 3]);
    expect(failed.map(messageOf)).toEqual([
      'something that has no text',
      'something that has no text',
      'no promise',
    ]);
  });
});

it('has no timeout if the limit exceeds the maximum of a timer', async () => {
  const late = () => new Error('late');
  for (const ms of [Infinity, 2 ** 31]) expect(await within(ms, turn(), late, NODE_RUNTIME)).toBeUndefined();
});
