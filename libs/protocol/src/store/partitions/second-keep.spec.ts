import type { Fleet, Site } from '../fleet.fixture.js';
import { allShown, choose, keep, metAgain, waitingAt } from './partitions.fixture.js';

const detections = (site: Site): number =>
  site.effects.filter(({ type }) => type === 'partitionDetected').length;

/** Node 0 has committed a `keep` of its side, which has not reached nodes 3 and 4. The sides wait for a new choice. */
function contradicting(seed: number): Fleet {
  const { fleet, sides } = metAgain([3, 2], { seed, options: { joinTimeoutMs: 5_000 } });
  fleet.letThrough = ({ type }) => type !== 'chunk';
  choose(fleet, fleet.at(0), fleet.at(3), keep(fleet.at(0)));
  fleet.run(100);
  fleet.split(...sides);
  fleet.run(12_000);
  fleet.letThrough = () => true;
  fleet.heal();
  fleet.run(1_500);
  return fleet;
}

describe('a `keep` between sides that disagree about an earlier one (P4)', () => {
  it.each([0, 3])('ends the partition while the kept side of node %i goes on writing', (kept) => {
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      const fleet = contradicting(seed);
      const before = fleet.alive.map(detections);
      expect(choose(fleet, fleet.at(0), fleet.at(3), keep(fleet.at(kept)))).toBeDefined();
      for (let count = 0; count < 200; count++) {
        fleet.set(fleet.at(kept), 'busy', String(count), 'local');
        fleet.run(5);
      }
      fleet.run(5_000);
      expect(fleet.alive.flatMap(waitingAt)).toEqual([]);
      expect(fleet.alive.map(detections)).toEqual(before);
      expect(allShown(fleet)).toEqual([kept === 0 ? '0' : '1']);
      expect(fleet.alive.map((site) => fleet.get(site, 'busy'))).toEqual(Array(5).fill('199'));
    }
  });
});
