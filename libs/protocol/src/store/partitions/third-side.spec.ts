/** P4: a node is separated from its side while a partition waits. It is a third side, with a partition of its own. */
import { Fleet, type Site } from '../fleet.fixture.js';
import { choose, keep, waitingAt } from './partitions.fixture.js';

/** The first two nodes are isolated one after the other. They and the majority write a key each time. */
function isolatedInTurn(): Fleet {
  const fleet = Fleet.ready(5, { options: { recovery: 'manual' } });
  for (const at of [0, 1]) {
    const isolated = fleet.at(at);
    fleet.split(
      [isolated],
      fleet.sites.filter((site) => site !== isolated),
    );
    fleet.set(isolated, `alone${at}`, 'v', 'local');
    fleet.set(fleet.at(4), `majority${at}`, 'v', 'local');
    fleet.run(3_000);
    fleet.heal();
    fleet.run(5_000);
  }
  return fleet;
}

const listed = (site: Site): string[] =>
  waitingAt(site)
    .map(({ sides }) => sides.map(({ nodes }) => nodes.map(({ name }) => name).join(' ')).join(' | '))
    .sort();

const keys = (fleet: Fleet): string[] =>
  fleet.sites.map((site) => Object.keys(fleet.content(site)).sort().join(' '));

describe('a node that is isolated while a partition waits', () => {
  it('is listed as a side of its own on all nodes', () => {
    const fleet = isolatedInTurn();
    expect(listed(fleet.at(0))).toEqual(['n0 | n1', 'n0 | n2 n3 n4']);
    expect(listed(fleet.at(1))).toEqual(['n1 | n0', 'n1 | n2 n3 n4']);
    for (const at of [2, 3, 4]) expect(listed(fleet.at(at))).toEqual(['n2 n3 n4 | n0', 'n2 n3 n4 | n1']);
  });

  it('keeps its writes when the first partition is resolved', () => {
    const fleet = isolatedInTurn();
    choose(fleet, fleet.at(3), fleet.at(0), keep(fleet.at(3)));
    fleet.run(12_000);
    const majority = 'majority0 majority1';
    expect(keys(fleet)).toEqual([majority, 'alone1 majority0', majority, majority, majority]);
    expect(listed(fleet.at(3))).toEqual(['n0 n2 n3 n4 | n1']);
  });

  it('is not merged with the kept side', () => {
    const fleet = isolatedInTurn();
    choose(fleet, fleet.at(3), fleet.at(0), keep(fleet.at(0)));
    fleet.run(12_000);
    expect(keys(fleet)).toEqual(['alone0', 'alone1 majority0', 'alone0', 'alone0', 'alone0']);
  });

  it('can be kept by a node that has joined the majority meanwhile', () => {
    const fleet = isolatedInTurn();
    choose(fleet, fleet.at(3), fleet.at(0), keep(fleet.at(3)));
    fleet.run(12_000);
    choose(fleet, fleet.at(0), fleet.at(1), keep(fleet.at(1)));
    fleet.run(12_000);
    expect(new Set(keys(fleet))).toEqual(new Set(['alone1 majority0']));
  });

  it.each([0, 1, 4])('has all writes after node %d has merged both partitions', (at) => {
    const fleet = isolatedInTurn();
    const site = fleet.at(at);
    for (let round = 0; round < 2; round++) {
      const partition = waitingAt(site)[0]?.id ?? '';
      fleet.ask(site, (id) => ({ type: 'resolve', id, partition, choice: { kind: 'merge' } }));
      fleet.run(12_000);
    }
    expect(new Set(keys(fleet))).toEqual(new Set(['alone0 alone1 majority0 majority1']));
    expect(fleet.sites.flatMap(listed)).toEqual([]);
  });
});
