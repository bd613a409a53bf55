import { seededRandom } from '@nest-cluster/protocol';
import { SortedKeys } from './sorted-keys.js';

it('lists the keys in order, after few changes and after many', () => {
  const random = seededRandom(1);
  const [keys, expected] = [new SortedKeys(), new Map<string, boolean>()];
  for (const changes of [0, 50, 50, 2_000, 1, 100]) {
    for (let change = 0; change < changes; change++) {
      const [key, isPresent] = [`${Math.floor(random() * 300)}`, random() < 0.6];
      keys.set(key, isPresent);
      expected.set(key, isPresent);
    }
    expect([...keys.after('15')]).toEqual(
      [...expected.keys()].filter((key) => expected.get(key) && key > '15').sort(),
    );
  }
});
