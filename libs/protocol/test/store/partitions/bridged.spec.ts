import { Fleet, type Site } from '../../../src/store/fleet.fixture.js';
import { choose, keep, toAutomatic, waitingAt } from '../../../src/store/partitions/partitions.fixture.js';

/** A short cut separates node 4 from nodes 0 and 1 only. Nodes 2 and 3 still replicate with all of them. */
function bridged(seed: number, observers: readonly string[] = []): Fleet {
  const fleet = Fleet.ready(5, { seed, observers, options: { recovery: 'manual' } });
  fleet.run(2_000);
  fleet.split([fleet.at(0), fleet.at(1)], [fleet.at(4)]);
  fleet.heal();
  write(fleet, 100, [4]);
  return fleet;
}

/** The marks of nodes 0 and 1 have not reached node 4, so the partition still waits. */
function stillWaiting(seed: number): Fleet {
  const fleet = bridged(seed);
  fleet.letThrough = ({ type }, _from, to) => type !== 'clock' || to !== fleet.at(4);
  write(fleet, 1_400, [4]);
  return fleet;
}

/** The writes do not stop, so the stores of the sides are never equal. */
function write(fleet: Fleet, ms: number, writers = [0, 4]): void {
  for (let passed = 0; passed < ms; passed += 5) {
    for (const index of writers) fleet.set(fleet.at(index), `busy${index}`, String(passed), 'local');
    fleet.run(5);
  }
}

const reported = ({ effects }: Site): string[] =>
  effects.map(({ type }) => type).filter((type) => type.startsWith('partition'));

describe('a cut that only some nodes noticed (P4)', () => {
  it.each([1, 2, 3])('ends without a choice, and is reported once, seed %i', (seed) => {
    const fleet = bridged(seed);
    expect(waitingAt(fleet.at(4))).toHaveLength(1);
    write(fleet, 2_000);
    expect(fleet.alive.flatMap(waitingAt)).toEqual([]);
    write(fleet, 12_000);
    for (const index of [0, 1, 4])
      expect(reported(fleet.at(index))).toEqual(['partitionDetected', 'partitionHealed']);
  });

  it('waits for a choice if the remaining nodes are separated too', () => {
    const fleet = bridged(1);
    fleet.split(fleet.sites.slice(0, 4), [fleet.at(4)]);
    write(fleet, 100);
    fleet.heal();
    write(fleet, 5_000);
    expect(fleet.alive.map((site) => waitingAt(site).length)).toEqual([1, 1, 1, 1, 1]);
  });

  it('is reported once if the separated node is an observer', () => {
    const fleet = bridged(1, ['n4']);
    write(fleet, 15_000);
    expect(reported(fleet.at(0)).filter((type) => type === 'partitionDetected')).toHaveLength(1);
  });
});

describe('a `keep` while nodes of the kept side replicate with the other side (P4, S2)', () => {
  it.each([1, 3, 4, 5, 6])('loses no write of the kept side, seed %i', (seed) => {
    const fleet = stillWaiting(seed);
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
    const fleet = stillWaiting(1);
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
