import { SafeClusterPubSub } from '@nest-cluster/graphql';
import { RedisPubSub } from 'graphql-redis-subscriptions';
import { callOne, compareSteps, mapPair, SEEDS, VALUES, type Pair, type Setup } from './comparison.js';

interface PubSub {
  publish(trigger: string, payload: unknown): Promise<void>;
  subscribe(trigger: string, listener: (payload: unknown) => void, options?: object): Promise<number>;
  unsubscribe(id: number): void;
  asyncIterableIterator(triggers: string[], options?: object): AsyncIterableIterator<unknown>;
}

const TRIGGERS = ['order.7', 'order.8.paid', 'c++ 🍵', 'graphql', '7'];
const PATTERNS = ['order.*', 'order.[1-7]', 'c++*', '*l', '?'];
/** Applications also publish under the id of a row, or of a document. */
const PUBLISHED = [...TRIGGERS, 7, { toString: () => '7' }] as string[];

/** Resolves with the payload as it arrives. Earlier subscriptions of the receiver, and events of the sender, have then taken effect. */
async function passOn(sender: PubSub, receiver: PubSub, payload: unknown = true): Promise<unknown> {
  const trigger = `mark-${Math.random()}`;
  let arrive!: (payload: unknown) => void;
  const arrived = new Promise((resolve) => (arrive = resolve));
  const id = await receiver.subscribe(trigger, arrive);
  await sender.publish(trigger, payload);
  return arrived.finally(() => receiver.unsubscribe(id));
}

async function readEvents(events: AsyncIterable<unknown>, heard: unknown[]): Promise<void> {
  for await (const event of events) heard.push(event);
}

export function comparePubSubs(setup: Setup): void {
  const openSides = (): Pair<Pair<PubSub>> => [
    mapPair(setup.apps, (app) => app.get(SafeClusterPubSub)),
    mapPair(setup.apps, () => setup.scope.own(new RedisPubSub({ connection: setup.url }))),
  ];

  it.each(SEEDS)('delivers like graphql-redis-subscriptions with seed %i', async (seed) => {
    const sides = mapPair(openSides(), (nodes) => ({
      nodes,
      open: [] as { heard: unknown[]; end(): unknown }[],
    }));
    setup.scope.defer(() => Promise.all(sides.flatMap(({ open }) => open.map((each) => each.end()))));
    await compareSteps(seed, 60, sides, async ({ nodes, open }, choose) => {
      const [node, pattern] = [choose(nodes), choose([true, false])];
      const names = pattern ? PATTERNS : TRIGGERS;
      const heard: unknown[] = [];
      await callOne(choose, {
        subscribe: async () => {
          const id = await node.subscribe(choose(names), (event) => heard.push(event), { pattern });
          open.push({ heard, end: () => node.unsubscribe(id) });
        },
        iterate: () => {
          const events = node.asyncIterableIterator([choose(names), choose(names)], { pattern });
          void readEvents(events, heard);
          open.push({ heard, end: () => events.return?.() });
        },
        end: () => open.shift()?.end(),
      });
      await passOn(node, node);
      const sender = choose(nodes);
      for (let count = 0; count < 3; count++) await sender.publish(choose(PUBLISHED), choose(VALUES));
      for (const receiver of nodes) await passOn(sender, receiver);
      // An iterator needs some promises for each event.
      await new Promise(setImmediate);
      return open.map((each) => each.heard.splice(0));
    });
  });

  it('differs as its guide says', async () => {
    const payload = { at: new Date(7), tags: new Set(['a']), bytes: Buffer.from('a'), ratio: NaN };
    const [ours, original] = openSides();
    expect(await passOn(...ours, payload)).toEqual(payload);
    expect(await passOn(...original, payload)).toEqual(JSON.parse(JSON.stringify(payload)));
    expect(() => ours[0].unsubscribe(-1)).not.toThrow();
    expect(() => original[0].unsubscribe(-1)).toThrow('no subscription');
  });
}
