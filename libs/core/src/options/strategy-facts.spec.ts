import type { ClusterStrategy } from '../backend/cluster-strategy.js';
import { NODE_RUNTIME } from '../support/runtime.js';
import { readFacts, type StrategyFacts } from './strategy-facts.js';

/** Values as untyped code may return them. */
const returning = (voters: unknown): (() => readonly string[]) => (() => voters) as () => readonly string[];
const named = (identity: unknown): (() => object) => (() => identity) as () => object;
const facts = (more: Partial<ClusterStrategy>): Promise<StrategyFacts> =>
  readFacts({ name: 'mine', discover: () => Promise.resolve([]), ...more }, 50, NODE_RUNTIME);
const fail = (): never => {
  throw new Error('the inventory is unavailable');
};

describe('facts from a strategy', () => {
  it('are used when they are valid', async () => {
    const identity = { name: 'shop-0', host: 'shop-0.shop' };
    expect(
      await facts({ voters: () => ['a', 'b:1', 'a'], identity: () => identity, carriesPort: true }),
    ).toEqual({
      ...identity,
      voters: ['a', 'b:1'],
      carriesPort: true,
      problems: [],
    });
    expect(await facts({})).toEqual({ carriesPort: false, problems: [] });
    expect(await facts({ voters: returning(undefined), identity: named(null) })).toEqual({
      carriesPort: false,
      problems: [],
    });
  });

  it.each<[string, () => readonly string[]]>([
    ['throws', fail],
    ['returns a string', returning('abc')],
    ['gives null', returning(null)],
    ['returns a promise', returning(Promise.resolve(['a']))],
    ['gives numbers', returning([1, null, {}])],
    ['returns an empty name', returning(['a', ''])],
    ['returns a million names', returning(Array.from({ length: 1_000_000 }, (_, index) => `n${index}`))],
  ])("take away this node's vote when voters() %s (D3, L5)", async (_, voters) => {
    const { problems, voters: taken } = await facts({ voters });
    expect(taken).toEqual(['']);
    expect(problems).toHaveLength(1);
  });

  it.each<[string, () => object]>([
    ['throws', fail],
    ['returns a number as name', named({ name: 7 })],
    ['returns a name with spaces', named({ name: 'a b' })],
    ['returns an object as host', named({ name: 'a', host: {} })],
    ['never answers', named(new Promise(() => undefined))],
  ])('are ignored when identity() %s (D3)', async (_, identity) => {
    expect(await facts({ identity })).toEqual({ carriesPort: false, problems: [expect.any(String)] });
  });
});
