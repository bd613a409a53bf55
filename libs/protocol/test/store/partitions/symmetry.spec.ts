import * as fc from 'fast-check';
import { Fleet, type Site } from '../../../src/store/fleet.fixture.js';
import { settings } from '../../../src/store/property.fixture.js';
import { waitingAt } from '../../../src/store/partitions/partitions.fixture.js';

const COUNT = 3;
const SIDES = [0, 1, 2];

type Act = (fleet: Fleet, turn: number) => void;

const site = fc.nat({ max: COUNT - 1 });
const sides = fc.array(fc.constantFrom(...SIDES), { minLength: COUNT, maxLength: COUNT });
const anyAct: fc.Arbitrary<Act> = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(0, 1, 2, 5, 20, 100, 700, 3_000).map(pass) },
  { weight: 2, arbitrary: sides.map(split) },
  { weight: 3, arbitrary: fc.constant<Act>((fleet) => fleet.heal()) },
  { weight: 3, arbitrary: fc.tuple(site, site).map(([at, other]) => suspect(at, other)) },
  { weight: 4, arbitrary: site.map(merge) },
  {
    weight: 1,
    arbitrary: site.map(
      (at): Act =>
        (fleet, turn) =>
          void (fleet.register.hasLeader = (at + turn) % 4 > 0),
    ),
  },
  { weight: 3, arbitrary: site.map(write) },
);

function pass(ms: number): Act {
  return (fleet) => fleet.run(ms);
}

function split(sideOf: readonly number[]): Act {
  return (fleet) => {
    const groups = SIDES.map((side) => fleet.sites.filter((_, index) => sideOf[index] === side));
    fleet.split(...groups.filter((group) => group.length > 0));
  };
}

/** Only one of the two nodes considers the other one failed. */
function suspect(at: number, other: number): Act {
  return (fleet) => {
    if (at !== other) fleet.lose(fleet.at(at), fleet.at(other));
  };
}

function merge(at: number): Act {
  return (fleet) => {
    const [partition] = waitingAt(fleet.at(at));
    if (partition === undefined) return;
    const { id: waiting } = partition;
    fleet.ask(fleet.at(at), (id) => ({
      type: 'resolve',
      id,
      partition: waiting,
      choice: { kind: 'merge' },
    }));
  };
}

function write(at: number): Act {
  return (fleet, turn) => void fleet.set(fleet.at(at), `k${turn}`, 'v', 'local');
}

function waitsFor(one: Site, other: Site): boolean {
  return waitingAt(one).some(({ sides: [, there] }) =>
    there?.nodes.some(({ incarnation }) => incarnation === other.info.incarnation),
  );
}

/** Plays the acts, connects all nodes, and checks that no node waits for a choice that another one does not know. */
function check(seed: number, played: readonly Act[]): void {
  const fleet = Fleet.ready(COUNT, { seed, options: { recovery: 'manual' } });
  for (const [turn, act] of played.entries()) act(fleet, turn);
  fleet.heal();
  fleet.run(20_000);
  for (const one of fleet.sites) {
    const { partitions } = one.machine.status();
    expect(partitions.map(({ state }) => state)).not.toContain('merging');
    for (const other of fleet.sites) expect(waitsFor(one, other)).toBe(waitsFor(other, one));
  }
  if (fleet.sites.some((at) => waitingAt(at).length > 0)) return;
  const contents = new Set(fleet.sites.map((at) => Object.keys(fleet.content(at)).sort().join()));
  expect(contents.size).toBe(1);
}

describe('a partition with manual recovery (P4)', () => {
  it('waits on both sides or on none, and every merge ends', async () => {
    const options = { ...settings, numRuns: 5 * settings.numRuns };
    await fc.assert(fc.property(fc.nat(), fc.array(anyAct, { maxLength: 30, size: 'max' }), check), options);
  });

  it('waits on both sides if only one of them considered the other one failed', () => {
    expect(() => check(1, [split([0, 1, 0]), suspect(2, 0), write(0)])).not.toThrow();
  });

  it('waits on both sides also if they have merged only a moment before', () => {
    const fleet = Fleet.ready(COUNT, { options: { recovery: 'manual' } });
    const [one, another, third] = fleet.sites as [Site, Site, Site];
    const acts = [split([0, 0, 1]), write(0), (at: Fleet) => at.heal(), pass(700), merge(0), pass(3_000)];
    for (const [turn, act] of acts.entries()) act(fleet, turn);
    expect(waitingAt(one)).toEqual([]);
    // The third node was paused, and has not noticed that the others considered it failed.
    for (const site of [one, another]) fleet.lose(site, third);
    fleet.set(one, 'later', 'v', 'local');
    fleet.heal();
    fleet.run(3_000);
    expect([waitsFor(one, third), waitsFor(third, one)]).toEqual([true, true]);
  });

  it('is merged on a node that considers the other side failed when the choice arrives', () => {
    const heal: Act = (fleet) => fleet.heal();
    const acts = [split([1, 0, 0]), heal, pass(100), merge(0), suspect(1, 0), pass(3_000), write(0)];
    expect(() => check(1, acts)).not.toThrow();
  });
});
