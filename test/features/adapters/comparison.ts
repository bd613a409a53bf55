/** What the comparisons of our adapters with their Redis originals share. */
import type { INestApplication } from '@nestjs/common';
import { seededRandom } from '@nest-cluster/protocol';
import type { Scope } from '../../system/engines/nodes.js';

export type Pair<Item> = readonly [Item, Item];
export type Choose = <const Item>(items: readonly Item[]) => Item;

/** Two nodes whose engine is the Redis that the originals use too. */
export interface Setup {
  url: string;
  apps: Pair<INestApplication>;
  readonly scope: Scope;
  startNode(name: string): Promise<INestApplication>;
}

export const SEEDS = Array.from({ length: Number(process.env['ADAPTER_SEEDS'] ?? 2) }, (_, at) => at + 1);

class Order {
  readonly id = 7;
  readonly lines = [{ price: 9.99, note: undefined }];
}

/** Values of applications that JSON keeps, or changes as our adapters do. */
export const VALUES: readonly unknown[] = [
  0,
  -1.5,
  2 ** 53 - 1,
  true,
  false,
  null,
  '',
  '42',
  'null',
  ':colon',
  'zażółć 🍵\0',
  'long '.repeat(4_000),
  [],
  { nested: { list: [1, 'two', null], empty: {} } },
  { price: { toJSON: () => '9.99' }, format: () => 'dropped' },
  new Order(),
];

export function mapPair<Item, Result>([one, other]: Pair<Item>, map: (item: Item) => Result): Pair<Result> {
  return [map(one), map(other)];
}

/** Makes the same seeded choices on both sides, and expects the same result of each step. */
export async function compareSteps<Side>(
  seed: number,
  count: number,
  sides: Pair<Side>,
  takeStep: (side: Side, choose: Choose) => Promise<unknown>,
): Promise<void> {
  const players = mapPair(sides, (side) => {
    const random = seededRandom(seed);
    return () => takeStep(side, (items) => items[Math.floor(random() * items.length)]!);
  });
  for (let step = 0; step < count; step++) {
    const [ours, original] = await Promise.all(players.map((play) => play()));
    expect({ step, result: ours }).toEqual({ step, result: original });
  }
}

/** Makes one of the calls, and resolves with its name and its result. */
export async function callOne(choose: Choose, calls: Record<string, () => unknown>): Promise<unknown> {
  const [name, call] = choose(Object.entries(calls));
  return { [name]: await call() };
}
