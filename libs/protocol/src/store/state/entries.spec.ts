import * as fc from 'fast-check';
import type { StoreEffect } from '../machine.js';
import { STORE_DEFAULTS } from '../options.js';
import { textOf } from './entry.js';
import { siblingsOf } from './entry.js';
import { BUCKETS, bucketOf } from './key-map.js';
import { replicaOf, rigOf, type Rig } from './state.fixture.js';
import { StoreState } from './store-state.js';
import { contextOf } from './version-vector.js';

const NO_DOTS = contextOf([]);

function write(rig: Rig, key: string, text: string, expiresAt = 0, time = 1): void {
  const { origins, entries } = rig.state;
  origins.append(origins.self, key);
  entries.write(key, { origin: 0, counter: origins.self.counter, value: text, time, expiresAt });
}

function remove(rig: Rig, key: string): void {
  rig.state.origins.append(rig.state.origins.self, key);
  rig.state.entries.delete(key);
}

/** Merges all keys of another state, like a transfer. */
function pull(into: Rig, from: Rig, wall = 0): void {
  const { origins, entries, knowledge } = into.state;
  const numbers = from.state.origins.list.map(({ replica }) => origins.of(replica).index);
  const vector: number[] = origins.list.map(() => 0);
  for (const { index, counter } of from.state.origins.list) vector[numbers[index] as number] = counter;
  const context = contextOf(vector);
  const keys = new Set([...from.state.entries.table, ...entries.table].map(([key]) => key));
  for (const key of keys) {
    const theirs = siblingsOf(from.state.entries.table.get(key)).map((sibling) => {
      return { ...sibling, origin: numbers[sibling.origin] as number };
    });
    entries.mergeKey(key, bucketOf(key), theirs, context, from.state.origins.self.replica, wall);
  }
  knowledge.raiseAll(vector);
}

/** The entries according to the reported changes. Each change must fit the previous one (S6). */
function believed({ reported }: Rig): Record<string, string> {
  const content: Record<string, string> = {};
  for (const effect of reported) {
    if (effect.type !== 'change') continue;
    const { change } = effect;
    expect(change.previous && textOf(change.previous)).toEqual(content[change.key]);
    if (change.type === 'written') content[change.key] = textOf(change.value);
    else delete content[change.key];
  }
  return content;
}

const shown = ({ state }: Rig): Record<string, string> =>
  Object.fromEntries([...state.entries.table].map(([key, { value }]) => [key, textOf(value)]));

/** The dots of a bucket, by the names of their writers. */
function dotsOf({ state }: Rig, bucket: number): string {
  return [...state.entries.table.bucket(bucket)]
    .flatMap(([, entry]) => siblingsOf(entry))
    .map(({ origin, counter }) => `${state.origins.at(origin).replica.name}.${counter}`)
    .sort()
    .join();
}

const at = fc.nat({ max: 2 });
const key = fc.constantFrom('k0', 'k1', 'k2', 'k3');
const move = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('write' as const), at, key, ttl: fc.constantFrom(0, 0, 5, 20) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('delete' as const), at, key }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('pull' as const), at, from: at }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('expire' as const), at, key }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('pass' as const), at, key }) },
);

describe('entries', () => {
  it('report each change once, and keep counts, dots and digests consistent (S5, S6, S8, I1)', async () => {
    await fc.assert(
      fc.property(fc.array(move, { maxLength: 40 }), (moves) => {
        const rigs = ['a', 'b', 'c'].map((name) => rigOf(name)) as [Rig, Rig, Rig];
        let wall = 1;
        let words = 0;
        for (const step of moves) {
          const rig = rigs[step.at] as Rig;
          const { entries } = rig.state;
          if (step.kind === 'write') write(rig, step.key, `w${++words}`, step.ttl && wall + step.ttl, wall);
          else if (step.kind === 'delete') remove(rig, step.key);
          else if (step.kind === 'pull' && step.from !== step.at) pull(rig, rigs[step.from] as Rig, wall);
          else if (step.kind === 'expire') entries.expire(wall, 100);
          else if (step.kind === 'pass') wall += 7;
          rig.state.check();
          expect(believed(rig)).toEqual(shown(rig));
          const living = [...entries.table].filter(([, { expiresAt }]) => expiresAt !== 0);
          expect(entries.expiry.size).toBe(living.length);
        }
        for (const one of rigs)
          for (const other of rigs) {
            const differing = one.state.entries.digests.differing(other.state.entries.digests.all());
            const expected = Array.from({ length: BUCKETS }, (_, bucket) => bucket).filter(
              (bucket) => dotsOf(one, bucket) !== dotsOf(other, bucket),
            );
            expect(differing).toEqual(expected);
          }
      }),
      { numRuns: 150 },
    );
  });

  it('report changes only while something receives them', () => {
    const effects: StoreEffect[] = [];
    let isObserved = false;
    const config = { isObserved: () => isObserved };
    const state = new StoreState(replicaOf('self'), STORE_DEFAULTS, config, (effect) => effects.push(effect));
    const value = { origin: 0, value: 'v', time: 1, expiresAt: 0 };
    state.entries.write('k', { ...value, counter: 1 });
    state.entries.delete('k');
    expect(effects).toEqual([]);
    isObserved = true;
    state.entries.write('k', { ...value, counter: 3 });
    expect(effects).toMatchObject([{ type: 'change', change: { type: 'written', key: 'k' } }]);
  });

  it('are equal on nodes with equal clocks if nothing expires (I3)', async () => {
    const calm = fc.array(
      move
        .filter(({ kind }) => kind !== 'expire')
        .map((step) => (step.kind === 'write' ? { ...step, ttl: 0 } : step)),
      { maxLength: 40 },
    );
    await fc.assert(
      fc.property(calm, (moves) => {
        const rigs = ['a', 'b', 'c'].map((name) => rigOf(name)) as [Rig, Rig, Rig];
        moves.forEach((step, wall) => {
          const rig = rigs[step.at] as Rig;
          if (step.kind === 'write') write(rig, step.key, `w${wall}`, 0, wall);
          else if (step.kind === 'delete') remove(rig, step.key);
          else if (step.kind === 'pull' && step.from !== step.at) pull(rig, rigs[step.from] as Rig);
        });
        for (let round = 0; round < 2; round++)
          for (const one of rigs) for (const other of rigs) if (one !== other) pull(one, other);
        const [first] = rigs;
        for (const rig of rigs) {
          expect(shown(rig)).toEqual(shown(first));
          expect(first.state.entries.digests.differing(rig.state.entries.digests.all())).toEqual([]);
        }
      }),
      { numRuns: 150 },
    );
  });
});

describe('a write of another node', () => {
  it('replaces the siblings that its writer had seen, and keeps the others (S3)', () => {
    const rig = rigOf();
    const { origins, entries } = rig.state;
    write(rig, 'k', 'mine', 0, 1);
    const came = rig.sibling('b', 1, 'theirs', { time: 2 });
    entries.apply('k', came, came.origin, NO_DOTS, 0);
    origins.append(origins.at(came.origin), 'k');
    expect(siblingsOf(entries.table.get('k')).map(({ value }) => textOf(value))).toEqual(['theirs', 'mine']);
    const next = rig.sibling('b', 2, 'of both');
    entries.apply('k', next, next.origin, contextOf([1, 1]), 0);
    expect(shown(rig)).toEqual({ k: 'of both' });
    expect(rig.lines()).toEqual(['written k=mine', 'written k=theirs', 'written k=of both']);
  });

  it('can be a delete, which removes only the siblings that its writer had seen (S3)', () => {
    const rig = rigOf();
    const { entries } = rig.state;
    const { index } = rig.state.origins.of(replicaOf('b'));
    write(rig, 'k', 'mine');
    entries.apply('k', undefined, index, NO_DOTS, 0);
    expect(shown(rig)).toEqual({ k: 'mine' });
    entries.apply('k', undefined, index, contextOf([1]), 0);
    expect([shown(rig), rig.lines()]).toEqual([{}, ['written k=mine', 'deleted k']]);
  });
});

describe('siblings', () => {
  const two = (resolver?: Parameters<typeof rigOf>[2]): Rig => {
    const rig = rigOf('self', {}, resolver);
    write(rig, 'k', 'x', 0, 1);
    const came = rig.sibling('b', 1, 'y', { time: 2 });
    rig.state.entries.apply('k', came, came.origin, NO_DOTS, 0);
    rig.state.origins.append(rig.state.origins.at(came.origin), 'k');
    return rig;
  };

  it('are reported as a change only if the visible value changes (S6)', () => {
    const rig = two(() => 'x');
    expect(rig.lines()).toEqual(['written k=x']);
    expect(rig.state.entries.conflicts).toBe(1);
    expect(rig.reported.filter(({ type }) => type === 'conflict')).toHaveLength(1);
  });

  it('that another node has removed are removed, and the rest is resolved again (S3)', () => {
    const rig = two((_key, writes) => writes.map(({ value }) => textOf(value)).join('+'));
    expect(shown(rig)).toEqual({ k: 'y+x' });
    const { entries, origins } = rig.state;
    const kept = siblingsOf(entries.table.get('k'))[0];
    if (kept === undefined) throw new Error('no sibling');
    entries.mergeKey('k', bucketOf('k'), [kept], contextOf(origins.vector()), origins.at(1).replica, 0);
    expect([shown(rig), entries.table.get('k')?.siblings]).toEqual([{ k: 'y' }, undefined]);
  });

  it('beyond `siblingsMax` are listed, so that one node replaces them (S3, W5)', () => {
    const rig = rigOf('self', { siblingsMax: 2 });
    for (const [at, name] of ['b', 'c', 'd'].entries()) {
      const came = rig.sibling(name, 1, name);
      expect([...rig.state.entries.overfull]).toEqual([]);
      rig.state.entries.apply('k', came, came.origin, NO_DOTS, 0);
      rig.state.origins.append(rig.state.origins.at(came.origin), 'k');
      expect(siblingsOf(rig.state.entries.table.get('k'))).toHaveLength(at + 1);
    }
    expect([...rig.state.entries.overfull]).toEqual(['k']);
  });
});

describe('expiry (S5)', () => {
  it('deletes an entry with one event, and leaves nothing', () => {
    const rig = rigOf();
    const { entries } = rig.state;
    write(rig, 'k', 'v', 100);
    entries.expire(99, 10);
    expect(shown(rig)).toEqual({ k: 'v' });
    entries.expire(100, 10);
    entries.expire(200, 10);
    expect([shown(rig), rig.lines()]).toEqual([{}, ['written k=v', 'expired k']]);
    expect([entries.expiry.size, entries.digests.all().every((part) => part === 0)]).toEqual([0, true]);
  });

  it('removes one of several siblings, and shows the rest', () => {
    const rig = rigOf();
    const { entries, origins } = rig.state;
    write(rig, 'k', 'stays', 0, 1);
    const came = rig.sibling('b', 1, 'short', { time: 2, expiresAt: 100 });
    entries.apply('k', came, came.origin, NO_DOTS, 0);
    origins.append(origins.at(came.origin), 'k');
    expect(shown(rig)).toEqual({ k: 'short' });
    entries.expire(100, 10);
    expect([shown(rig), entries.table.get('k')?.expiresAt]).toEqual([{ k: 'stays' }, 0]);
  });

  it('hides a write that arrives after its expiry, and reports the replaced value as expired', () => {
    const rig = rigOf();
    write(rig, 'k', 'v');
    const late = rig.sibling('b', 1, 'late', { expiresAt: 50 });
    rig.state.entries.apply('k', late, late.origin, contextOf([1]), 60);
    rig.state.entries.apply(
      'other',
      rig.sibling('b', 2, 'late', { expiresAt: 50 }),
      late.origin,
      NO_DOTS,
      60,
    );
    expect(rig.lines()).toEqual(['written k=v', 'expired k']);
  });

  it('is final, even if a node with a slow clock still has the entry', () => {
    const rig = rigOf();
    const { entries, origins } = rig.state;
    write(rig, 'k', 'v', 100);
    const [sibling] = siblingsOf(entries.table.get('k'));
    if (sibling === undefined) throw new Error('no sibling');
    entries.expire(100, 10);
    entries.mergeKey('k', bucketOf('k'), [sibling], contextOf(origins.vector()), replicaOf('b'), 90);
    expect(shown(rig)).toEqual({});
  });
});

describe('an entry that another node does not have (S4)', () => {
  it('is removed if that node knows its dot, and kept otherwise', () => {
    const rig = rigOf();
    const { entries } = rig.state;
    for (const text of ['one', 'two', 'three']) write(rig, 'k', text);
    const bucket = bucketOf('k');
    entries.prune(bucket, NO_DOTS, contextOf([2]), replicaOf('b'), 0);
    expect(shown(rig)).toEqual({ k: 'three' });
    entries.prune(
      bucket,
      { has: (origin, counter) => origin === 0 && counter === 3 },
      contextOf([3]),
      replicaOf('b'),
      0,
    );
    expect(shown(rig)).toEqual({ k: 'three' });
    entries.prune(bucket, NO_DOTS, contextOf([3]), replicaOf('b'), 0);
    expect(rig.lines().at(-1)).toBe('deleted k');
  });

  it('does not uncover a sibling that has expired (S5)', () => {
    const rig = rigOf();
    write(rig, 'k', 'latest', 0, 9);
    const brief = rig.sibling('b', 1, 'brief', { expiresAt: 50 });
    rig.state.entries.apply('k', brief, brief.origin, NO_DOTS, 0);
    rig.state.entries.prune(bucketOf('k'), NO_DOTS, contextOf([1]), replicaOf('c'), 60);
    expect(rig.lines()).toEqual(['written k=latest', 'deleted k']);
  });
});
