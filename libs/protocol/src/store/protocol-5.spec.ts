// `test/long/releases-keep` runs the release itself.
import { Fleet, type Site } from './fleet.fixture.js';
import { choose, keep, metAgain, waitingAt } from './partitions/partitions.fixture.js';
import type { KnownDecree } from './protocol-5.js';

const DECREES: readonly KnownDecree[] = [{ id: '1-1', state: 'applied' }];

/** Adds a decree to the clocks of this node. Returns the decrees in the last clock that each node got from node 0. */
function decree(fleet: Fleet, old: Site): Map<Site, readonly KnownDecree[]> {
  const got = new Map<Site, readonly KnownDecree[]>();
  fleet.letThrough = (message, from, to) => {
    if (message.type === 'clock' && from === old) Object.assign(message, { decrees: DECREES });
    if (message.type === 'clock' && from === fleet.at(0)) got.set(to, message.decrees);
    return true;
  };
  fleet.set(old, 'news', 'v', 'local');
  fleet.run(3_000);
  return got;
}

describe('a peer of wire protocol 5', () => {
  it('gets its own decrees back, and no other peer does', () => {
    const fleet = Fleet.ready(3);
    const got = decree(fleet, fleet.at(1));
    expect([got.get(fleet.at(1)), got.get(fleet.at(2))]).toEqual([DECREES, []]);
  });

  it('is kept apart if it carries out a choice without this node (P4)', () => {
    const { fleet } = metAgain([2, 1]);
    expect(decree(fleet, fleet.at(1)).get(fleet.at(1))).toEqual([]);
    expect(fleet.at(0).effects.findLast(({ type }) => type === 'disconnected')).toMatchObject({
      node: { name: 'n1' },
    });
  });

  it('makes this node refuse choices (P4)', () => {
    const { fleet } = metAgain([2, 1]);
    Object.assign(fleet.at(1).info, { protocol: 5 });
    choose(fleet, fleet.at(0), fleet.at(2), keep(fleet.at(0)));
    expect(fleet.at(0).effects.at(-1)).toMatchObject({
      reason: expect.stringContaining('finish the upgrade'),
    });
    expect(waitingAt(fleet.at(0))).toHaveLength(1);
  });
});
