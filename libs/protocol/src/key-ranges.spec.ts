import { PrefixMap } from './key-ranges.js';
import { seededRandom } from './random.js';

const PREFIXES = ['a', 'a:', 'a:1', 'ab:12', 'b', '\uffff', '\ud83d', 'c', 'a:999'];

it('lists exactly the keys with a prefix while the map grows and shrinks (S18)', () => {
  const random = seededRandom(7);
  const draw = (count: number): number => Math.floor(random() * count);
  const [map, model] = [new PrefixMap<number>(), new Map<string, number>()];
  for (const setShare of [0.9, 0.5, 0.02, 0.9, 0]) {
    for (let step = 0; step < 30_000; step++) {
      const key = `${['a', 'a:', 'ab:', '\uffff', '😀', ''][draw(6)]}${draw(1_000)}`;
      const isSet = random() < setShare;
      for (const each of [map, model])
        if (isSet) each.set(key, step);
        else each.delete(key);
    }
    for (const prefix of PREFIXES)
      expect([...map.entries(prefix)].sort()).toEqual(
        [...model].filter(([key]) => key.startsWith(prefix)).sort(),
      );
  }
});

it('lists each lasting key once, although the loop splits and merges its ranges', () => {
  const map = new PrefixMap<true>();
  const keys = Array.from({ length: 3_000 }, (_, at) => `a:${at}`);
  for (const key of keys) map.set(key, true);
  const seen: string[] = [];
  for (const [key] of map.entries('a:')) {
    if (key.endsWith('+')) continue;
    seen.push(key);
    if (seen.length % 1_000 < 700) map.delete(key);
    else for (const end of ['x+', 'y+', 'z+']) map.set(key + end, true);
  }
  expect(seen.sort()).toEqual(keys.sort());
});

it('looks at few keys beside those with the prefix', () => {
  const map = new PrefixMap<true>();
  for (let at = 0; at < 20_000; at++)
    map.set(at % 2_000 ? `${at % 2 ? 'user' : 'item'}:${at}` : `order:${at}`, true);
  const looks = jest.spyOn(String.prototype, 'startsWith');
  const { length } = [...map.entries('order:')];
  const count = looks.mock.calls.length;
  looks.mockRestore();
  expect(length).toBe(10);
  expect(count).toBeLessThan(400);
});
