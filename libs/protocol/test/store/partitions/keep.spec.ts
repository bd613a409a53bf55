import type { Fleet, Site } from '../../../src/store/fleet.fixture.js';
import type { MergeReport } from '../../../src/store/machine.js';
import type { Choice } from '../../../src/store/message-parts.js';
import type { StoreMessage } from '../../../src/store/message.js';
import { DROPPED_BYTES_MAX, DROPPED_MS } from '../../../src/store/partitions/differences.js';
import {
  allShown,
  choose,
  keep,
  metAgain,
  sidesShown,
  toAutomatic,
  waitingAt,
} from '../../../src/store/partitions/partitions.fixture.js';

const SMALL = { options: { batchBytesMax: 4, joinTimeoutMs: 5_000 } };

const states = (site: Site): string[] => site.machine.status().partitions.map(({ state }) => state);

const reports = (site: Site): MergeReport[] =>
  site.effects.flatMap((effect) => (effect.type === 'partitionHealed' ? effect.report : []));

const tryWrite = (fleet: Fleet, site: Site): string | undefined =>
  site.results.get(fleet.set(site, 'tried', 'v', 'local'));

/** Keeps the first side, and stops when a node of the other side has received a part of the copy. */
function copying(sizes: readonly number[] = [3, 2], seed = 1) {
  const { fleet, sides } = metAgain(sizes, { ...SMALL, seed });
  const loser = sides[1]?.[0] as Site;
  let parts = 0;
  fleet.letThrough = (message, _from, to) => {
    if (to === loser && message.type === 'chunk') parts++;
    return message.type !== 'chunk' || (parts < 3 && !message.isLast);
  };
  choose(fleet, fleet.at(0), loser, keep(fleet.at(0)));
  fleet.run(100);
  return { fleet, sides, loser };
}

describe('a node of the side that was not kept (P4)', () => {
  it('answers reads from its own store until the copy is complete, and rejects writes until then', () => {
    const { fleet, loser } = copying();
    expect([sidesShown(fleet, loser), loser.machine.status().ready, states(loser)]).toEqual([
      '1',
      true,
      ['copying'],
    ]);
    const id = fleet.set(loser, 'new', 'v', 'local');
    expect(loser.results.get(id)).toBe('CLUSTER_STORE_NOT_READY');
    expect(loser.results.get(fleet.delete(loser, 'a1', 'local'))).toBe('CLUSTER_STORE_NOT_READY');
    fleet.letThrough = () => true;
    fleet.run(6_000);
    expect([sidesShown(fleet, loser), states(loser)]).toEqual(['0', ['healed']]);
    const after = fleet.set(loser, 'new', 'v', 'all');
    fleet.run(100);
    expect(loser.results.get(after)).toBe('acked');
  });

  it('rejects its pending writes when the choice is made', () => {
    const { fleet, sides } = metAgain([3, 2], SMALL);
    const loser = sides[1]?.[0] as Site;
    const id = fleet.set(loser, 'new', 'v');
    choose(fleet, fleet.at(0), loser, keep(fleet.at(0)));
    fleet.run(200);
    expect(loser.results.get(id)).toBe('CLUSTER_QUORUM_UNAVAILABLE');
    fleet.run(5_000);
    expect(fleet.alive.map((site) => fleet.get(site, 'new'))).toEqual(Array(5).fill(undefined));
  });

  it('emits one event for each key that the replacement changes, and lists the dropped keys (S6)', () => {
    const { fleet, sides } = metAgain([3, 2], SMALL);
    const [kept, lost] = sides as [Site[], Site[]];
    const before = lost.map((site) => fleet.changes(site).length);
    choose(fleet, fleet.at(0), fleet.at(3), keep(fleet.at(0)));
    fleet.run(5_000);
    for (const [at, site] of lost.entries()) {
      expect(fleet.heard(site)).toEqual(fleet.content(kept[0] as Site));
      const reported = fleet.changes(site).slice(before[at]);
      expect(reported.map(({ type, key }) => `${type} ${key}`).sort()).toEqual([
        'deleted a1',
        'deleted b1',
        'deleted c1',
        'written a0',
        'written b0',
        'written c0',
        'written shared',
      ]);
      const [report] = reports(site);
      expect([report?.dropped, [...(report?.droppedKeys ?? [])].sort()]).toEqual([
        4,
        ['a1', 'b1', 'c1', 'shared'],
      ]);
    }
    for (const site of kept) expect(reports(site)[0]).toMatchObject({ dropped: 0, droppedKeys: [] });
  });

  it('receives the writes that the kept side makes during the copy', () => {
    const { fleet, loser } = copying();
    fleet.set(fleet.at(1), 'meanwhile', 'v', 'local');
    fleet.delete(fleet.at(1), 'a0', 'local');
    fleet.set(fleet.at(1), 'a0', 'again', 'local');
    fleet.letThrough = () => true;
    fleet.run(8_000);
    expect(fleet.content(loser)).toEqual(fleet.content(fleet.at(0)));
    expect(fleet.get(loser, 'meanwhile')).toBe('v');
  });

  function given(): ReturnType<typeof copying> {
    const rig = copying();
    const { fleet, sides, loser } = rig;
    fleet.split(...sides);
    fleet.letThrough = () => true;
    fleet.run(100);
    expect(tryWrite(fleet, loser)).toBe('acked');
    expect(sidesShown(fleet, loser)).toBe('1');
    expect(states(loser)).toContain('waiting');
    fleet.heal();
    fleet.run(4_000);
    return rig;
  }

  it('keeps its store if it receives nothing from the kept side in three attempts', () => {
    const { fleet, loser } = copying();
    fleet.run(4_500);
    expect(tryWrite(fleet, loser)).toBe('CLUSTER_STORE_NOT_READY');
    fleet.run(5_000);
    expect(tryWrite(fleet, loser)).toBe('acked');
    expect(sidesShown(fleet, loser)).toBe('1');
  });

  it('keeps its store at once if the kept side is down, and the partition waits again', () => {
    const { fleet } = given();
    for (const site of fleet.alive) expect(waitingAt(site)).toHaveLength(1);
    // The executor has committed, so a merge completes the `keep`.
    toAutomatic(fleet);
    expect(allShown(fleet)).toEqual(['0']);
    for (const { machine } of fleet.alive) expect(machine.dropped()).toMatchObject([{ total: 4 }]);
  });

  it.each<[string, (fleet: Fleet) => Choice, string]>([
    ['merge', () => ({ kind: 'merge' }), '0'],
    ['keep its own side', (fleet) => keep(fleet.at(3)), '1'],
    ['keep the same side as before', (fleet) => keep(fleet.at(0)), '0'],
  ])('can be part of another choice if the partition waits again: to %s', (_, choiceOf, expected) => {
    const { fleet, loser } = given();
    const id = choose(fleet, fleet.at(1), loser, choiceOf(fleet));
    fleet.run(8_000);
    expect(fleet.at(1).results.get(id ?? -1)).toBe('acked');
    expect(allShown(fleet)).toEqual([expected]);
  });

  it('is not reported as a new partition after the replacement', () => {
    const { fleet } = metAgain([3, 2], SMALL);
    choose(fleet, fleet.at(0), fleet.at(3), keep(fleet.at(0)));
    fleet.run(8_000);
    for (const { effects } of fleet.alive)
      expect(effects.filter(({ type }) => type === 'partitionDetected')).toHaveLength(1);
  });

  it('continues the copy from another node of the kept side if its source fails', () => {
    const { fleet, loser } = copying();
    let source: Site | undefined;
    fleet.letThrough = (message, from, to) => {
      if (to === loser && message.type === 'chunk') source = from;
      return true;
    };
    fleet.run(5_000);
    if (source === undefined) throw new Error('no node sends');
    fleet.crash(source);
    fleet.run(5_000);
    expect(allShown(fleet)).toEqual(['0']);
  });

  it('continues the copy from another node of the kept side if its source stops answering', () => {
    const { fleet, sides } = metAgain([3, 1], SMALL);
    const loser = sides[1]?.[0] as Site;
    let blocked: Site | undefined;
    fleet.letThrough = ({ type }, from, to) => {
      if (type === 'pull' && from === loser) blocked ??= to;
      return to !== blocked || from !== loser || type !== 'pull';
    };
    choose(fleet, fleet.at(0), loser, keep(fleet.at(0)));
    fleet.run(7_000);
    expect(sidesShown(fleet, loser)).toBe('0');
  });
});

describe('the copy of a kept side is interrupted at any message (P4)', () => {
  const types: readonly StoreMessage['type'][] = [
    'choice',
    'recent',
    'digests',
    'buckets',
    'clock',
    'pull',
    'chunk',
    'next',
    'ack',
    'deltas',
    'resume',
  ];

  it.each<[string, (fleet: Fleet, from: Site, to: Site, sides: readonly (readonly Site[])[]) => void]>([
    ['its source fails', (fleet, from, to, [kept]) => fleet.crash(kept?.includes(from) === true ? from : to)],
    [
      'its receiver fails',
      (fleet, from, to, [kept]) => fleet.crash(kept?.includes(from) === true ? to : from),
    ],
    ['the link closes', (fleet, from, to) => fleet.unlink(from, to)],
    ['the sides are cut off from each other', (fleet, _from, _to, sides) => fleet.split(...sides)],
    ['the message is lost', () => undefined],
  ])('because %s: all nodes have one of the sides or both, never less', (_, cut) => {
    for (let at = 0, isOver = false; !isOver; at += 5) {
      const { fleet, sides } = metAgain([3, 2], SMALL);
      const [kept = []] = sides;
      let seen = 0;
      choose(fleet, fleet.at(1), fleet.at(3), keep(fleet.at(0)));
      fleet.letThrough = (message, from, to) => {
        const isAcross = kept.includes(from) !== kept.includes(to);
        if (!isAcross || !types.includes(message.type) || seen++ !== at) return true;
        cut(fleet, from, to, sides);
        return false;
      };
      fleet.run(400);
      isOver = seen <= at;
      for (const site of fleet.alive) expect(['0', '1', '0+1']).toContain(sidesShown(fleet, site));
      fleet.run(7_000);
      fleet.heal();
      fleet.run(8_000);
      for (const site of fleet.alive) {
        expect(site.machine.status().ready).toBe(true);
        expect(['0', '1', '0+1']).toContain(sidesShown(fleet, site));
        expect(fleet.heard(site)).toEqual(fleet.content(site));
        expect(states(site)).not.toContain('copying');
        expect(states(site)).not.toContain('merging');
      }
      toAutomatic(fleet);
      expect(allShown(fleet)).toHaveLength(1);
      for (const site of fleet.alive) expect(waitingAt(site)).toEqual([]);
    }
  });
});

describe('a dropped side of which only one node has copied the kept side (P4)', () => {
  it('completes the choice by itself after a new partition', () => {
    const { fleet, sides } = metAgain([3, 2], SMALL);
    const [kept, lost] = sides as [Site[], Site[]];
    choose(fleet, fleet.at(1), fleet.at(3), keep(fleet.at(0)));
    for (let ms = 0; ms < 1_000 && lost.every((site) => sidesShown(fleet, site) === '1'); ms += 0.5)
      fleet.run(0.5);
    const late = lost.find((site) => sidesShown(fleet, site) === '1');
    if (late === undefined) throw new Error('both have copied the kept side');
    fleet.split(kept, lost);
    fleet.run(7_000);
    fleet.heal();
    fleet.run(8_000);
    expect(allShown(fleet)).toEqual(['0']);
    expect(fleet.alive.flatMap(waitingAt)).toEqual([]);
  });
});

describe('a node of the dropped side that was unreachable during the choice (P4)', () => {
  /** The last node of the dropped side is unreachable during the choice, and continues to write. */
  function straggler(hours: number) {
    const { fleet, sides } = metAgain([3, 3], SMALL);
    const away = sides[1]?.[2] as Site;
    fleet.split(
      [away],
      fleet.alive.filter((site) => site !== away),
    );
    fleet.set(away, 'own', 'v', 'local');
    fleet.delete(away, 'base', 'local');
    choose(fleet, fleet.at(0), fleet.at(3), keep(fleet.at(0)));
    fleet.run(5_000);
    fleet.set(fleet.at(3), 'later', 'v', 'local');
    fleet.run(hours * 3_600_000);
    return { fleet, away };
  }

  it.each([0.01, 5])('waits for a new choice %d hours later', (hours) => {
    const { fleet, away } = straggler(hours);
    fleet.heal();
    fleet.run(10_000);
    expect([fleet.get(away, 'own'), sidesShown(fleet, fleet.at(3))]).toEqual(['v', '0']);
    choose(fleet, fleet.at(0), away, keep(fleet.at(0)));
    fleet.run(3_000);
    expect(allShown(fleet)).toEqual(['0']);
    for (const site of fleet.alive) {
      expect(fleet.content(site)).toEqual(fleet.content(fleet.at(0)));
      expect([fleet.get(site, 'own'), fleet.get(site, 'later')]).toEqual([undefined, 'v']);
    }
    expect(reports(away).flatMap(({ droppedKeys }) => droppedKeys)).toEqual(
      expect.arrayContaining(['own', 'base']),
    );
  });

  it('stays apart from a new node that has copied the kept side (S4)', () => {
    const { fleet, away } = straggler(1);
    const late = fleet.start(
      'late',
      fleet.alive.filter((site) => site !== away),
    );
    fleet.run(2_000);
    fleet.meet(late, away);
    fleet.run(3_000);
    expect(sidesShown(fleet, late)).toBe('0');
    expect(waitingAt(late)).toHaveLength(1);
  });

  it('joins the kept side after a restart', () => {
    const { fleet, away } = straggler(1);
    fleet.crash(away);
    const again = fleet.start(away.info.name);
    fleet.run(5_000);
    expect([again.machine.status().ready, allShown(fleet)]).toEqual([true, ['0']]);
  });
});

describe('a restart during a `keep` (P4)', () => {
  it('of a node of the dropped side leaves the kept side on all nodes', () => {
    for (const ms of [0, 1, 2, 4, 6, 10, 20, 50, 500]) {
      const { fleet, sides } = metAgain([3, 2], SMALL);
      const loser = sides[1]?.[0] as Site;
      choose(fleet, fleet.at(0), loser, keep(fleet.at(0)));
      fleet.run(ms);
      fleet.crash(loser);
      fleet.run(20);
      const again = fleet.start(loser.info.name);
      fleet.run(10_000);
      expect([again.machine.status().ready, allShown(fleet)]).toEqual([true, ['0']]);
      for (const site of fleet.alive) expect(waitingAt(site)).toEqual([]);
    }
  });

  it('of a node of the kept side loses none of its entries', () => {
    for (const ms of [0, 1, 2, 4, 6, 10, 20, 50, 500]) {
      const { fleet, sides } = metAgain([3, 2], SMALL);
      const keeper = sides[0]?.[1] as Site;
      choose(fleet, fleet.at(0), sides[1]?.[0] as Site, keep(fleet.at(0)));
      fleet.run(ms);
      fleet.crash(keeper);
      fleet.run(20);
      fleet.start(keeper.info.name);
      fleet.run(15_000);
      for (const site of fleet.alive) expect(site.machine.status().ready).toBe(true);
      expect(allShown(fleet)).toEqual(['0']);
    }
  });
});

describe('three sides (P4)', () => {
  it('can be resolved by one choice after the other', () => {
    const { fleet } = metAgain([2, 2, 2], SMALL);
    const [one, two, three] = [fleet.at(0), fleet.at(2), fleet.at(4)];
    choose(fleet, one, two, keep(one));
    fleet.run(8_000);
    expect(fleet.alive.map((site) => sidesShown(fleet, site))).toEqual(['0', '0', '0', '0', '2', '2']);
    choose(fleet, three, one, keep(three));
    fleet.run(10_000);
    expect(allShown(fleet)).toEqual(['2']);
    toAutomatic(fleet);
    expect(allShown(fleet)).toEqual(['2']);
  });

  it('keep the writes of the third, if the first is kept and the second is dropped', () => {
    const { fleet } = metAgain([3, 1], SMALL);
    toAutomatic(fleet);
    fleet.give(fleet.at(0), { type: 'recovery', mode: 'manual' });
    fleet.run(2_000);
    const [a, b, c] = [fleet.sites.slice(0, 2), [fleet.at(2)], [fleet.at(3)]] as const;
    fleet.split(a, [...b, ...c]);
    fleet.set(c[0] as Site, 'of the third', 'v', 'local');
    fleet.run(2_000);
    fleet.split(b, c);
    fleet.set(b[0] as Site, 'of the second', 'v', 'local');
    fleet.run(2_000);
    fleet.heal();
    fleet.run(2_000);
    choose(fleet, fleet.at(0), b[0] as Site, keep(fleet.at(0)));
    fleet.run(10_000);
    expect(fleet.get(c[0] as Site, 'of the third')).toBe('v');
    expect(fleet.get(b[0] as Site, 'of the second')).toBeUndefined();
  });
});

describe('the kept side (P4)', () => {
  it.each([0, 2, 4, 6, 8, 10, 12, 16, 20, 30])(
    'loses no write or delete %d ms after the choice (S3, S4)',
    (ms) => {
      const { fleet } = metAgain([3, 2], SMALL);
      const writer = fleet.at(1);
      choose(fleet, fleet.at(0), fleet.at(3), keep(fleet.at(0)));
      fleet.run(ms);
      const ids = [fleet.delete(writer, 'shared'), fleet.set(writer, 'a0', 'later')];
      fleet.run(3_000);
      expect(ids.map((id) => writer.results.get(id))).toEqual(['acked', 'acked']);
      for (const site of fleet.alive) {
        expect(fleet.content(site)).toEqual({ base: 'b', a0: 'later', b0: 'v', c0: 'v' });
        expect(site.machine.status().conflicts).toBe(0);
      }
    },
  );

  it('restores a deleted entry with its expiry, and reports no change itself (S5, S6)', () => {
    const { fleet } = metAgain([2, 1]);
    const [kept, loser] = [fleet.at(0), fleet.at(2)];
    fleet.set(kept, 'shared', 'brief', 'local', 60_000);
    fleet.delete(loser, 'base', 'local');
    fleet.run(100);
    const { expiresAt, time } = kept.machine.lookup('shared') ?? {};
    const reported = (): unknown => [kept, fleet.at(1)].map((site) => fleet.changes(site));
    const before = reported();
    choose(fleet, loser, kept, keep(kept));
    fleet.run(1_000);
    expect(loser.machine.lookup('shared')).toMatchObject({ value: 'brief', expiresAt, time });
    expect([allShown(fleet), reported()]).toEqual([['0'], before]);
  });
});

describe('the dropped values (P4)', () => {
  it('are on every node for a day, also beyond the keys of a report', () => {
    const { fleet } = metAgain([2, 1], { options: { reportKeysMax: 2, clockIntervalMs: 60_000 } });
    fleet.delete(fleet.at(2), 'base', 'local');
    choose(fleet, fleet.at(0), fleet.at(2), keep(fleet.at(0)));
    fleet.run(DROPPED_MS - 1_000);
    for (const { machine } of fleet.alive) {
      const entries = machine.dropped().flatMap((each) => each.entries.map(({ key, value }) => [key, value]));
      expect(Object.fromEntries(entries)).toStrictEqual({
        a1: 'v',
        b1: 'v',
        c1: 'v',
        shared: 'of 1',
        base: undefined,
      });
    }
    fleet.run(600_000);
    expect(fleet.alive.flatMap(({ machine }) => machine.dropped())).toEqual([]);
  });

  it('are cut at their limit, with an exact total', () => {
    const { fleet } = metAgain([2, 1]);
    const large = 'x'.repeat(DROPPED_BYTES_MAX / 32);
    for (let at = 0; at < 40; at++) fleet.set(fleet.at(2), `large${at}`, large, 'local');
    choose(fleet, fleet.at(0), fleet.at(2), keep(fleet.at(0)));
    fleet.run(1_000);
    const [dropped] = fleet.at(1).machine.dropped();
    expect([dropped?.total, dropped?.entries.length]).toEqual([44, 35]);
  });
});

describe('a `keep` with many differences (P4, S7)', () => {
  it('changes a limited number of keys in each step', () => {
    const { fleet } = metAgain([1, 1]);
    const [kept, loser] = [fleet.at(0), fleet.at(1)];
    for (const { machine } of fleet.sites) machine.check = () => undefined;
    for (let at = 0; at < 10_000; at++)
      for (const site of fleet.sites) fleet.set(site, `k${at}`, site.info.name, 'local');
    const step = jest.spyOn(loser.machine, 'step');
    choose(fleet, kept, loser, keep(kept));
    fleet.run(2_000);
    expect(fleet.content(loser)).toEqual(fleet.content(kept));
    expect(Math.max(...step.mock.results.map(({ value }) => (value as unknown[]).length))).toBeLessThan(
      1_100,
    );
  });
});

describe('three sides that merge at once (P3)', () => {
  it('are each reported with their own changes', () => {
    const { fleet } = metAgain([1, 1, 1]);
    fleet.set(fleet.at(2), 'more', 'v', 'local');
    toAutomatic(fleet);
    expect(
      reports(fleet.at(0))
        .map(({ merged }) => merged)
        .sort((one, other) => one - other),
    ).toEqual([4, 5]);
  });
});
