import { seededRandom } from './random.js';
import { TransientMap } from './transient-map.js';

describe('TransientMap', () => {
  it('has the entries of a Map, in the same order, after many changes', () => {
    const random = seededRandom(1);
    const map = new TransientMap<number, object>();
    const plain = new Map<number, object>();
    for (let step = 0; step < 3_000; step++) {
      const [added, deleted] = [Math.floor(random() * 20), Math.floor(random() * 20)];
      for (const each of [map, plain]) {
        each.set(added, { step });
        each.delete(deleted);
      }
      expect([map.size, ...map]).toEqual([plain.size, ...plain]);
    }
  });

  it('skips entries that are added or deleted during an iteration', () => {
    const map = new TransientMap<number, object>();
    for (const key of [1, 2, 3]) map.set(key, {});
    const visited: number[] = [];
    for (const [key] of map) {
      visited.push(key);
      for (let added = 10; added < 1_000; added++) map.set(added, {});
      map.delete(2);
    }
    expect(visited).toEqual([1, 3]);
  });
});
