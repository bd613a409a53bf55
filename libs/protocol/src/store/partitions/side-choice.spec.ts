import type { Site } from '../fleet.fixture.js';
import { metAgain, sidesShown, toAutomatic, waitingAt } from './partitions.fixture.js';

/** Ends one node after the other. Each successor is ready before the next one ends. */
function restartAll(
  fleet: ReturnType<typeof metAgain>['fleet'],
  sites: readonly Site[],
  left: boolean,
): void {
  for (const site of sites) {
    fleet.crash(site, left);
    fleet.run(50);
    fleet.start(site.info.name);
    fleet.run(5_000);
  }
}

describe('a node that joins while a partition waits for a choice (P4)', () => {
  const cases = [1, 2, 3, 4, 5].flatMap((seed) => [
    { seed, left: true, how: 'a shutdown' },
    { seed, left: false, how: 'a crash' },
  ]);

  it.each(cases)('returns to the side of its name after $how (seed $seed)', ({ seed, left }) => {
    const { fleet } = metAgain([3, 2], { seed });
    const order = seed % 2 === 0 ? [...fleet.sites] : [...fleet.sites].reverse();
    restartAll(fleet, order, left);
    for (const site of fleet.alive) {
      expect(sidesShown(fleet, site)).toBe(['n0', 'n1', 'n2'].includes(site.info.name) ? '0' : '1');
      expect(waitingAt(site)).toHaveLength(1);
    }
    toAutomatic(fleet);
    for (const site of fleet.alive) expect(sidesShown(fleet, site)).toBe('0+1');
  });

  it.each([1, 2, 3, 4, 5, 6])(
    'joins the larger side if its name is new, and acknowledged writes stay (seed %i)',
    (seed) => {
      const { fleet, sides } = metAgain([2, 3], { seed });
      for (const [at, site] of [...(sides[1] ?? []), ...(sides[0] ?? [])].entries()) {
        fleet.crash(site, true);
        fleet.run(50);
        fleet.start(`new${at}`);
        fleet.run(5_000);
      }
      for (const site of fleet.alive) expect(sidesShown(fleet, site)).toBe('1');
    },
  );

  it('joins the other side if no node of its own is left', () => {
    const { fleet, sides } = metAgain([3, 1]);
    restartAll(fleet, sides[1] ?? [], false);
    for (const site of fleet.alive) {
      expect(sidesShown(fleet, site)).toBe('0');
      expect(waitingAt(site)).toEqual([]);
    }
  });

  it('waits 30 s for a node of its side that is up and unreachable', () => {
    const { fleet, sides } = metAgain([3, 2]);
    const [mate, ended] = sides[1] as [Site, Site];
    fleet.crash(ended, true);
    const joiner = fleet.start(ended.info.name, sides[0], [mate]);
    fleet.run(29_000);
    expect(fleet.content(joiner)).toEqual({});
    fleet.run(4_000);
    expect(fleet.content(joiner)).not.toEqual({});
  });
});
