import { Fleet, textOf, type Site } from '../fleet.fixture.js';

const TTL_MS = 60_000;

function reported(fleet: Fleet, site: Site): string[] {
  return fleet.changes(site, 'k').map((change) => {
    if (change.type === 'written') return `${textOf(change.value)} by ${change.node.name}`;
    return change.expired ? 'expired' : 'deleted';
  });
}

describe('an entry that has expired before the next tick (S5)', () => {
  /** The clocks pass the expiry, and no node has had a tick since. */
  function overdue(): Fleet {
    const fleet = Fleet.ready(3);
    fleet.set(fleet.at(0), 'k', 'old', 'all', TTL_MS);
    fleet.run(50);
    for (const site of fleet.alive) site.skewMs = TTL_MS;
    return fleet;
  }

  it('is reported as expired on all nodes before a write replaces it', () => {
    const fleet = overdue();
    fleet.set(fleet.at(0), 'k', 'new');
    fleet.run(50);
    for (const site of fleet.alive)
      expect(reported(fleet, site)).toEqual(['old by n0', 'expired', 'new by n0']);
  });

  it('is reported as expired on all nodes if a delete follows', () => {
    const fleet = overdue();
    fleet.delete(fleet.at(0), 'k');
    fleet.run(50);
    for (const site of fleet.alive) expect(reported(fleet, site)).toEqual(['old by n0', 'expired']);
  });
});

describe('concurrent writes with different times to live (S3, S5)', () => {
  /** Each node writes its name with its `ttl`, one after another, without seeing the other writes. */
  function written(ttls: readonly number[], siblingsMax: number): Fleet {
    const fleet = Fleet.ready(ttls.length, { options: { siblingsMax } });
    fleet.split(...fleet.alive.map((site) => [site]));
    for (const [at, site] of fleet.alive.entries()) {
      fleet.set(site, 'k', site.info.name, 'local', ttls[at]);
      fleet.run(10);
    }
    fleet.heal();
    fleet.run(TTL_MS + 1_000);
    return fleet;
  }

  it('show the earlier write, with its writer, when the later one expires', () => {
    const fleet = written([0, TTL_MS], 64);
    for (const site of fleet.alive) expect(reported(fleet, site).at(-1)).toBe('n0 by n0');
  });

  it.each([
    { ttls: [TTL_MS, TTL_MS, 0], shown: 'n2' },
    { ttls: [0, 0, TTL_MS], shown: undefined },
  ])('keep the expiry of the winner beyond `siblingsMax`: $ttls', ({ ttls, shown }) => {
    const fleet = written(ttls, 2);
    expect(fleet.alive.map((site) => fleet.get(site, 'k'))).toEqual([shown, shown, shown]);
  });
});
