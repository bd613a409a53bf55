import { Fleet, type Site } from '../fleet.fixture.js';
import { choose, keep } from './partitions.fixture.js';

const TTL_MS = 60_000;

/** Both sides have `both`, and each has a key of its own. All three expire just before the last part of the copy arrives. */
function expiredDuringCopy(): { fleet: Fleet; loser: Site; reported: string[] } {
  const fleet = Fleet.ready(3, { options: { recovery: 'manual', batchBytesMax: 4 } });
  const [kept, loser] = [fleet.at(0), fleet.at(2)];
  fleet.set(kept, 'both', 'value', 'all', TTL_MS);
  for (let at = 0; at < 50; at++) fleet.set(kept, `lasting${at}`, 'value');
  fleet.run(2_000);
  fleet.split([kept, fleet.at(1)], [loser]);
  fleet.set(kept, 'kept', 'value', 'local', TTL_MS);
  fleet.set(loser, 'dropped', 'value', 'local', TTL_MS);
  fleet.run(3_000);
  fleet.heal();
  fleet.run(1_500);

  const before = fleet.changes(loser).length;
  fleet.letThrough = (message, _from, to) => {
    if (to === loser && message.type === 'chunk' && message.isLast) loser.skewMs = TTL_MS;
    return true;
  };
  choose(fleet, kept, loser, keep(kept));
  fleet.run(5_000);
  const reported = fleet
    .changes(loser)
    .slice(before)
    .map(
      (change) => `${change.type === 'deleted' && change.expired ? 'expired' : change.type} ${change.key}`,
    );
  return { fleet, loser, reported };
}

// Found by seed 9174381 of the store's simulator.
describe('an entry that expires while a node copies the kept side (S5, P4)', () => {
  it('is reported as expired once, and is not reported as written', () => {
    const { fleet, loser, reported } = expiredDuringCopy();
    expect(loser.effects.filter(({ type }) => type === 'dropped')).toHaveLength(1);
    expect(reported.sort()).toEqual(['expired both', 'expired dropped']);
    expect(fleet.heard(loser)).toEqual(fleet.content(loser));
  });
});
