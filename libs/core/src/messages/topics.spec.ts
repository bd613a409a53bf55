import type { ClusterBus } from './cluster-bus.js';

interface Topics {
  readonly 'price.changed': { readonly body: { readonly price: number } };
  readonly 'price.of': { readonly body: string; readonly answer: number };
}

/** Not called: the compiler reports an error if one of the calls below is allowed. */
function misuse(bus: ClusterBus<Topics>): readonly unknown[] {
  return [
    // @ts-expect-error The interface has no such topic.
    bus.publish('price.chnged', { price: 1 }),
    // @ts-expect-error The body has another type.
    bus.publish('price.changed', { price: '1' }),
    // @ts-expect-error The body is missing.
    bus.request('a@host', 'price.of'),
    // @ts-expect-error The answer is a number.
    bus.request('a@host', 'price.of', 'apple').then((price: string) => price),
    // @ts-expect-error The handler must return a number.
    bus.handle('price.of', ({ body }) => body),
  ];
}

it('an interface of topics limits topics, bodies and answers at compile time', () => {
  expect(misuse).toBeDefined();
});
