import { Fleet } from '../fleet.fixture.js';
import { choose, keep, toAutomatic, waitingAt } from './partitions.fixture.js';

/** A short cut separates node 4 from nodes 0 and 1 only. Nodes 2 and 3 still replicate with all of them. */
function bridged(seed: number): Fleet {
  const fleet = Fleet.ready(5, { seed, options: { recovery: 'manual' } });
  fleet.lead(fleet.at(0));
  fleet.run(2_000);
  fleet.split([fleet.at(0), fleet.at(1)], [fleet.at(4)]);
  fleet.heal();
  for (let count = 0; count < 300; count++) {
    fleet.set(fleet.at(4), 'busy', String(count), 'local');
    fleet.run(5);
  }
  return fleet;
}

describe('a `keep` while nodes of the kept side replicate with the other side (P4, S2)', () => {
  it.each([1, 3, 4, 5, 6])('loses no write of the kept side, seed %i', (seed) => {
    const fleet = bridged(seed);
    expect(waitingAt(fleet.at(2))).toEqual([]);
    // Node 0 is the leader and the source of copies. It does not get the next write of node 2 before the choice.
    fleet.letThrough = (_message, from, to) =>
      from !== fleet.at(2) || ![0, 1].includes(fleet.sites.indexOf(to));
    const id = fleet.set(fleet.at(2), 'kept', 'v');
    fleet.set(fleet.at(4), 'busy', 'last', 'local');
    fleet.run(20);
    expect(fleet.at(2).effects).toContainEqual({ type: 'acked', id });
    expect(choose(fleet, fleet.at(0), fleet.at(4), keep(fleet.at(0)))).toBeDefined();
    fleet.run(20);
    fleet.letThrough = () => true;
    fleet.run(10_000);
    toAutomatic(fleet);
    expect(fleet.alive.map((site) => fleet.get(site, 'kept'))).toEqual(Array(5).fill('v'));
  });

  it('keeps a write of the kept side on the dropped node that acknowledged it', () => {
    const fleet = bridged(1);
    const [writer, dropped] = [fleet.at(2), fleet.at(4)];
    fleet.letThrough = (_message, from, to) => from !== writer || [fleet.at(3), dropped].includes(to);
    const id = fleet.set(writer, 'kept', 'v');
    fleet.set(dropped, 'busy', 'last', 'local');
    fleet.run(20);
    expect(writer.effects).toContainEqual({ type: 'acked', id });
    expect(choose(fleet, fleet.at(0), dropped, keep(fleet.at(0)))).toBeDefined();
    fleet.run(200);
    for (const site of [writer, fleet.at(3)]) fleet.crash(site);
    toAutomatic(fleet);
    expect(fleet.alive.map((site) => fleet.get(site, 'kept'))).toEqual(Array(3).fill('v'));
  });
});
