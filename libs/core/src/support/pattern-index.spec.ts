import { keyMatcher } from './key-pattern.js';
import { PatternIndex } from './pattern-index.js';

const PATTERNS = [
  'user:*',
  undefined,
  '*:name',
  'user:1',
  '*',
  'u*:*e',
  '*ser*',
  '',
  'user:1*',
  'user:*:name',
  'user:*',
];

it.each(['user:1', 'user:1:name', 'user:', 'u', '', ':name', 'other'])(
  'finds the patterns that match %j, in their order (S18)',
  (key) => {
    const index = new PatternIndex<number>();
    const removals = PATTERNS.map((pattern, at) => index.add(pattern, at));
    const matching = PATTERNS.flatMap((pattern, at) => (keyMatcher(pattern)(key) ? [at] : []));
    expect(index.find(key)).toEqual(matching);
    for (const remove of removals.slice(0, 5)) remove();
    expect(index.find(key)).toEqual(matching.filter((at) => at >= 5));
  },
);
