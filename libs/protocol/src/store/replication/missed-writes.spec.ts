import { Fleet, type Site } from '../fleet.fixture.js';

const missed = (site: Site): number[] =>
  site.effects.flatMap((effect) => (effect.type === 'missed' ? effect.count : []));

describe.each([
  ['the log', {}],
  ['digests', { logMax: 1 }],
])('a repair by %s (S6)', (_, options) => {
  /** Runs the writes while the link is congested. Returns what the reader reports afterwards. */
  function missedOf(write: (fleet: Fleet, writer: Site) => void): number[] {
    const fleet = Fleet.ready(2, { options });
    const [writer, reader] = fleet.sites as [Site, Site];
    const { incarnation } = reader.info;
    fleet.set(writer, 'old', 'v');
    fleet.run(100);
    fleet.give(writer, { type: 'congested', incarnation });
    write(fleet, writer);
    fleet.give(writer, { type: 'drained', incarnation });
    fleet.run(2_000);
    expect([fleet.content(reader), missed(writer)]).toEqual([fleet.content(writer), []]);
    return missed(reader);
  }

  it('reports the number of values that were replaced meanwhile', () => {
    const write = (fleet: Fleet, writer: Site): void => {
      for (let at = 0; at < 10; at++) fleet.set(writer, `k${at % 2}`, `v${at}`, 'local');
    };
    expect(missedOf(write)).toEqual([8]);
  });

  it('reports a key that was created and deleted meanwhile', () => {
    const write = (fleet: Fleet, writer: Site): void => {
      fleet.set(writer, 'k', 'v', 'local');
      fleet.delete(writer, 'k', 'local');
    };
    expect(missedOf(write)).toEqual([2]);
  });

  it('reports nothing if it delivers each change', () => {
    const write = (fleet: Fleet, writer: Site): void => {
      for (let at = 0; at < 10; at++) fleet.set(writer, `k${at}`, 'v', 'local');
      fleet.delete(writer, 'old', 'local');
    };
    expect(missedOf(write)).toEqual([]);
  });
});

it('the first copy of a joining node reports no missed writes (S6)', () => {
  const fleet = Fleet.ready(2, { size: 3 });
  for (let at = 0; at < 10; at++) fleet.set(fleet.at(0), 'k', `v${at}`);
  const joining = fleet.start('b');
  fleet.run(2_000);
  expect([fleet.get(joining, 'k'), missed(joining)]).toEqual(['v9', []]);
});

it('an entry that has expired only on the source does not hide a missed write (S6)', () => {
  const hourMs = 3_600_000;
  const fleet = Fleet.ready(2, { options: { logMax: 1 } });
  const [writer, reader] = fleet.sites as [Site, Site];
  const { incarnation } = reader.info;
  fleet.set(writer, 'brief', 'v', 'quorum', hourMs);
  fleet.run(100);
  writer.skewMs = 2 * hourMs;
  fleet.run(1_000);
  fleet.give(writer, { type: 'congested', incarnation });
  for (const value of ['skipped', 'latest']) fleet.set(writer, 'k', value, 'local');
  fleet.give(writer, { type: 'drained', incarnation });
  fleet.run(2_000);
  expect([fleet.content(reader), missed(reader)]).toEqual([{ k: 'latest' }, [1]]);
});
