import type { Incarnation } from '../../../src/node.js';
import type { Core } from '../../../src/store/core.js';
import { Fleet, type Site } from '../../../src/store/fleet.fixture.js';
import { choose, keep, waitingAt } from '../../../src/store/partitions/partitions.fixture.js';
import { ORIGINS_MAX } from '../../../src/store/state/origins.js';

const LIMIT = 4;

const clockSize = ({ machine }: Site): number => machine.dots().known.split(' ').length - 1;

/** Each process writes a lasting key. Every second one crashes. */
function comeAndGo(fleet: Fleet, count: number, meets: readonly Site[] = fleet.alive): void {
  for (let at = 0; at < count; at++) {
    const name = `w${fleet.sites.length}`;
    const site = fleet.start(name, meets);
    fleet.run(1_500);
    const id = fleet.set(site, name, 'v');
    fleet.run(100);
    expect(site.results.get(id)).toBe('acked');
    fleet.crash(site, at % 2 === 0);
    fleet.run(1_100);
  }
}

function expectInSync(fleet: Fleet): void {
  for (const site of fleet.alive) {
    expect(site.machine.dots()).toEqual(fleet.at(0).machine.dots());
    expect(site.machine.status().replicas.inSync).toBe(fleet.alive.length - 1);
    expect(fleet.heard(site)).toEqual(fleet.content(fleet.at(0)));
    expect(waitingAt(site)).toEqual([]);
  }
}

/** Node 2 misses so many writers. Both sides change entries of earlier ones. */
function afterCut(before: number, missed: number, recovery: 'automatic' | 'manual' = 'automatic'): Fleet {
  const fleet = Fleet.ready(3, { options: { retireAfter: LIMIT, recovery } });
  const [main, away] = [fleet.sites.slice(0, 2), fleet.at(2)];
  comeAndGo(fleet, before);
  fleet.split(main, [away]);
  fleet.delete(fleet.at(0), 'w3');
  fleet.delete(away, 'w4', 'local');
  fleet.set(away, 'w5', 'away', 'local');
  comeAndGo(fleet, missed, main);
  fleet.heal();
  fleet.run(6_000);
  return fleet;
}

const changed = (fleet: Fleet, at = 0): unknown =>
  ['w3', 'w4', 'w5'].map((key) => fleet.get(fleet.at(at), key));

describe('writers that came and went (S10)', () => {
  it('leave a bounded clock and all their entries, each reported once', () => {
    const fleet = Fleet.ready(3, { options: { retireAfter: LIMIT } });
    for (let count = 0; count < 10 * LIMIT; count++) {
      comeAndGo(fleet, 1);
      expect(clockSize(fleet.at(1))).toBeLessThanOrEqual(2 * LIMIT + 1);
    }
    const late = fleet.start('late');
    fleet.run(3_000);
    expectInSync(fleet);
    expect(new Set(late.machine.dots().held.match(/=\S+/g)).size).toBe(10 * LIMIT);
    for (const site of [fleet.at(0), late]) expect(fleet.changes(site)).toHaveLength(10 * LIMIT);
    expect(fleet.at(0).effects.filter(({ type }) => type === 'partitionDetected')).toEqual([]);
  });

  it.each([3, 4, 5, 6, 7, 8, 9, 10])(
    'do not change the merge with a node that was cut off after %i of them (S3, S4)',
    (before) => {
      const fleet = afterCut(before, LIMIT - 1);
      expectInSync(fleet);
      expect(changed(fleet)).toEqual([undefined, undefined, 'away']);
      expect(fleet.at(0).machine.status()).toMatchObject({ conflicts: 0, size: before + LIMIT - 3 });
    },
  );

  it('let a node join after more of them than a message can name, with the default options', () => {
    const fleet = Fleet.ready(1);
    const first = fleet.at(0);
    first.machine.check = () => undefined;
    const { state, self } = (first.machine as unknown as { readonly core: Core }).core;
    // So many joins would take minutes, so the writes are put in directly.
    for (let count = 0; count <= ORIGINS_MAX; count++) {
      const origin = state.origins.of({ ...self, incarnation: `gone${count}` as Incarnation });
      const key = `k${count % 10_000}`;
      state.origins.append(
        origin,
        state.entries.write(key, { origin: origin.index, counter: 1, value: 'v', time: 1, expiresAt: 0 }),
      );
      if (count % 1_024 === 0) fleet.run(6_000);
    }
    const late = fleet.start('late');
    fleet.run(1_000);
    expect(state.origins.list.length).toBeLessThan(8_192);
    expect(late.machine.status()).toMatchObject({ ready: true, size: 10_000, replicas: { inSync: 1 } });
  });

  it.each([false, true])('may include a node that returns, and writes before the renaming: %s', (writes) => {
    const fleet = Fleet.ready(3, { options: { retireAfter: LIMIT } });
    const [main, away] = [fleet.sites.slice(0, 2), fleet.at(2)];
    fleet.set(away, 'planned', 'v');
    fleet.run(100);
    fleet.split(main, [away]);
    comeAndGo(fleet, LIMIT, main);
    fleet.heal();
    if (writes) fleet.set(away, 'later', 'v');
    comeAndGo(fleet, LIMIT + 1);
    expectInSync(fleet);
    if (!writes) fleet.set(away, 'later', 'v');
    fleet.run(100);
    const { held } = fleet.at(0).machine.dots();
    expect(held).toContain(`later=${away.info.incarnation}.0:2 planned=${'0'.repeat(32)}`);
  });

  it('are retired despite a plan whose dots never arrive', () => {
    const fleet = Fleet.ready(3, { options: { retireAfter: LIMIT } });
    const { name, incarnation } = fleet.at(1).info;
    const origins = [{ replica: { name, incarnation, generation: 0 }, counter: 9 }];
    fleet.give(fleet.at(0), {
      type: 'message',
      from: incarnation,
      message: { type: 'retire', after: 0, id: 1, origins },
    });
    comeAndGo(fleet, 3 * LIMIT);
    expect(clockSize(fleet.at(0))).toBeLessThanOrEqual(2 * LIMIT + 1);
  });

  it('keep their names in a conflict that a resolver decides (S3)', () => {
    const fleet = Fleet.ready(3, {
      options: { retireAfter: LIMIT },
      resolver: (_key, writes) =>
        writes
          .map(({ node }) => node.name)
          .sort()
          .join(),
    });
    const writers = [fleet.start('a'), fleet.start('b')];
    fleet.run(1_000);
    for (const site of writers) fleet.set(site, 'both', 'v');
    fleet.run(100);
    for (const site of writers) fleet.crash(site, true);
    comeAndGo(fleet, 3 * LIMIT);
    expect(fleet.get(fleet.at(0), 'both')).toBe('a,b');
  });
});

describe.each(['automatic', 'manual'] as const)(
  'a node that missed a whole epoch, with %s recovery (S4, S10)',
  (mode) => {
    it('waits for a choice, and neither side changes', () => {
      const fleet = afterCut(3, 3 * LIMIT, mode);
      fleet.give(fleet.at(0), { type: 'recovery', mode: 'automatic' });
      fleet.start('late', fleet.alive.toReversed());
      fleet.run(15_000);
      for (const site of fleet.alive) expect(waitingAt(site)).toHaveLength(1);
      for (const at of [0, fleet.sites.length - 1]) expect(changed(fleet, at)).toEqual([undefined, 'v', 'v']);
      expect(changed(fleet, 2)).toEqual(['v', undefined, 'away']);
    });

    it.each([
      ['the others are kept', 0, [undefined, 'v', 'v']],
      ['it is kept', 2, ['v', undefined, 'away']],
      ['both are merged', undefined, ['v', 'v', 'away']],
    ])('is reunited if %s', (_, kept, expected) => {
      const fleet = afterCut(3, 3 * LIMIT, mode);
      const id = choose(
        fleet,
        fleet.at(1),
        fleet.at(2),
        kept === undefined ? { kind: 'merge' } : keep(fleet.at(kept)),
      );
      fleet.run(3_000);
      expect(fleet.at(1).results.get(id ?? -1)).toBe('acked');
      comeAndGo(fleet, 2 * LIMIT);
      expectInSync(fleet);
      expect(changed(fleet)).toEqual(expected);
    });
  },
);

describe('a store that began empty while the last holder of an older one was cut off (S2, S10)', () => {
  it.each(['automatic', 'manual'] as const)('meets it like any other side with %s recovery', (recovery) => {
    const fleet = Fleet.ready(3, { options: { retireAfter: LIMIT, recovery } });
    comeAndGo(fleet, 3 * LIMIT);
    for (const at of [1, 2]) fleet.crash(fleet.at(at));
    const young = fleet.start('y1', []);
    const second = fleet.start('y2', [young]);
    fleet.run(10_000);
    // Only a separation gives a side a stable mark.
    comeAndGo(fleet, 2, [young, second]);
    fleet.run(10_000);
    fleet.set(young, 'young', 'v');
    fleet.run(100);
    fleet.heal();
    fleet.run(6_000);
    expect(waitingAt(young)).toHaveLength(recovery === 'manual' ? 1 : 0);
    fleet.give(young, { type: 'recovery', mode: 'automatic' });
    fleet.run(6_000);
    expectInSync(fleet);
    expect(young.machine.size).toBe(3 * LIMIT + 3);
  });
});
