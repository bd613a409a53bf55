import type { Fleet, Site } from '../fleet.fixture.js';
import type { Choice, StoreMessage } from '../message.js';
import { STANDS_MS } from './decree-records.js';
import {
  allShown,
  choose,
  keep,
  metAgain,
  sidesShown,
  toAutomatic,
  waitingAt,
} from './partitions.fixture.js';

const resultOf = (site: Site, id: number | undefined): string | undefined => site.results.get(id ?? -1);

/** Calls `act` before the message number `time` of this type arrives. */
function when(
  fleet: Fleet,
  type: StoreMessage['type'],
  time: number,
  act: (from: Site, to: Site) => boolean,
): () => number {
  let seen = 0;
  fleet.letThrough = (message, from, to) => (message.type === type && seen++ === time ? act(from, to) : true);
  return () => seen;
}

describe('a choice (P4)', () => {
  it('says that it may still take effect if the answer of the leader is lost', () => {
    const { fleet } = metAgain([3, 2]);
    fleet.letThrough = ({ type }) => type !== 'chosen';
    choose(fleet, fleet.at(1), fleet.at(3), keep(fleet.at(0)));
    fleet.run(7_000);
    expect(allShown(fleet)).toEqual(['0']);
    expect(fleet.at(1).effects.findLast(({ type }) => type === 'failed')).toMatchObject({
      code: 'CLUSTER_QUORUM_UNAVAILABLE',
      reason: expect.stringContaining('may still take effect'),
    });
  });

  it('is rejected without a leader, and changes nothing', () => {
    const { fleet } = metAgain([3, 2]);
    fleet.lead(undefined, 2);
    const id = choose(fleet, fleet.at(1), fleet.at(3), { kind: 'merge' });
    fleet.run(5_000);
    expect(resultOf(fleet.at(1), id)).toBe('CLUSTER_QUORUM_UNAVAILABLE');
    expect(fleet.alive.map((site) => sidesShown(fleet, site))).toEqual(['0', '0', '0', '1', '1']);
    for (const site of fleet.alive) expect(waitingAt(site)).toHaveLength(1);
  });

  it('is rejected if the leader is unreachable, or no longer leads', () => {
    const { fleet } = metAgain([3, 2]);
    const [leader, , , asked] = fleet.sites as [Site, Site, Site, Site];
    fleet.unlink(leader, asked);
    const first = choose(fleet, asked, fleet.at(1), { kind: 'merge' });
    expect(resultOf(asked, first)).toBe('CLUSTER_QUORUM_UNAVAILABLE');
    fleet.meet(leader, asked);
    fleet.run(100);
    fleet.give(leader, { type: 'leader', leader: undefined, token: 1 });
    const second = choose(fleet, asked, leader, { kind: 'merge' });
    fleet.run(100);
    expect(resultOf(asked, second)).toBe('CLUSTER_QUORUM_UNAVAILABLE');
  });

  it('is rejected after a timeout if the leader has no quorum, and has no effect', () => {
    const { fleet } = metAgain([3, 2]);
    const leader = fleet.at(0);
    fleet.letThrough = ({ type }) => type !== 'propose';
    const id = choose(fleet, fleet.at(1), fleet.at(3), keep(leader));
    fleet.run(20_000);
    expect(resultOf(fleet.at(1), id)).toBe('CLUSTER_QUORUM_UNAVAILABLE');
    expect(fleet.alive.map((site) => sidesShown(fleet, site))).toEqual(['0', '0', '0', '1', '1']);
  });

  it('can be made on any node of either side', () => {
    for (const at of [0, 1, 3, 4]) {
      const { fleet } = metAgain([3, 2]);
      const other = fleet.at(at < 3 ? 3 : 0);
      const id = choose(fleet, fleet.at(at), other, keep(fleet.at(4)));
      fleet.run(5_000);
      expect(resultOf(fleet.at(at), id)).toBe('acked');
      expect(allShown(fleet)).toEqual(['1']);
    }
  });

  it('succeeds on both nodes if two nodes make the same one', () => {
    const { fleet } = metAgain([3, 2]);
    const ids = [
      [fleet.at(1), choose(fleet, fleet.at(1), fleet.at(3), keep(fleet.at(2)))],
      [fleet.at(3), choose(fleet, fleet.at(3), fleet.at(1), keep(fleet.at(0)))],
    ] as const;
    fleet.run(5_000);
    for (const [site, id] of ids) expect(resultOf(site, id)).toBe('acked');
    expect(allShown(fleet)).toEqual(['0']);
  });
});

describe('two contradicting choices within 5 ms (P4)', () => {
  const pairs: [string, (fleet: Fleet) => readonly [ReturnType<typeof keep>, ReturnType<typeof keep>]][] = [
    ['keep either side', (fleet) => [keep(fleet.at(0)), keep(fleet.at(3))]],
    ['keep a side and merge', (fleet) => [keep(fleet.at(3)), { kind: 'merge' }]],
    ['merge and keep a side', (fleet) => [{ kind: 'merge' }, keep(fleet.at(0))]],
  ];
  it.each(pairs)(
    'to %s: one succeeds, the other is rejected, and all nodes have the same store',
    (_, choicesOf) => {
      for (const apartMs of [0, 1, 2, 3, 5])
        for (const [one, other] of [
          [1, 4],
          [4, 1],
          [0, 3],
          [3, 0],
          [3, 4],
          [1, 2],
        ] as const) {
          const { fleet } = metAgain([3, 2], { seed: apartMs + 1 });
          const [first, second] = choicesOf(fleet);
          const [a, b] = [fleet.at(one), fleet.at(other)];
          const across = (index: number): Site => fleet.at(index < 3 ? 3 : 0);
          const asked = [a, choose(fleet, a, across(one), first), first] as const;
          fleet.run(apartMs);
          const then = [b, choose(fleet, b, across(other), second), second] as const;
          fleet.run(8_000);
          const results = [asked, then].map(([site, id]) => (id === undefined ? 'none' : resultOf(site, id)));
          expect(results.filter((result) => result === 'acked')).toHaveLength(1);
          expect(['none', 'CLUSTER_PARTITION_DECIDED']).toContain(
            results.find((result) => result !== 'acked'),
          );
          const winner = [asked, then][results.indexOf('acked')]?.[2];
          const expected =
            winner?.kind === 'merge' ? '0+1' : winner?.side === fleet.at(0).info.incarnation ? '0' : '1';
          expect(allShown(fleet)).toEqual([expected]);
          for (const site of fleet.alive) {
            expect(site.machine.status()).toMatchObject({ ready: true, replicas: { all: 4, inSync: 4 } });
            expect(waitingAt(site)).toEqual([]);
          }
        }
    },
  );
});

describe('a leader that fails during a decision (P4)', () => {
  /** The leader fails at the message number `time` of this type. The next leader gets a contradicting choice. */
  function dies(type: StoreMessage['type'], time: number, arrives: boolean) {
    const { fleet } = metAgain([3, 3]);
    const [leader, next] = [fleet.at(0), fleet.at(1)];
    let hasDied = false;
    when(fleet, type, time, () => {
      hasDied = true;
      fleet.crash(leader);
      return arrives;
    });
    choose(fleet, fleet.at(2), fleet.at(3), keep(fleet.at(1)));
    fleet.run(3_000);
    if (!hasDied) fleet.crash(leader);
    fleet.run(1_000);
    fleet.lead(next, 2);
    fleet.run(STANDS_MS);
    const id = choose(fleet, fleet.at(4), fleet.at(1), keep(fleet.at(3)));
    fleet.run(8_000);
    return { fleet, hasDied, contrary: id === undefined ? 'none' : resultOf(fleet.at(4), id) };
  }

  it.each<[StoreMessage['type'], boolean]>([
    ['choose', false],
    ['propose', true],
    ['propose', false],
    ['accepted', true],
    ['accepted', false],
    ['decree', true],
    ['decree', false],
  ])('at any %s (received: %s) lets exactly one choice take effect', (type, arrives) => {
    for (let time = 0; time < 5; time++) {
      const { fleet, hasDied, contrary } = dies(type, time, arrives);
      const [shown, ...others] = allShown(fleet);
      expect(others).toEqual([]);
      if (contrary === 'acked') expect(shown).toBe('1');
      else expect(shown).toBe('0');
      for (const site of fleet.alive) expect(waitingAt(site)).toEqual([]);
      if (!hasDied) break;
    }
  });

  it('leaves reservations, which exclude other choices until they expire', () => {
    const { fleet } = metAgain([3, 2]);
    const [first, second, , , asked] = fleet.sites as [Site, Site, Site, Site, Site];
    // The next leader knows nothing of the proposal.
    fleet.letThrough = ({ type }, _from, to) => type !== 'accepted' && (type !== 'propose' || to !== second);
    choose(fleet, first, asked, keep(first));
    fleet.run(50);
    fleet.crash(first);
    fleet.letThrough = () => true;
    fleet.lead(second, 2);
    const early = choose(fleet, asked, second, keep(asked));
    fleet.run(STANDS_MS + 1_000);
    expect(resultOf(asked, early)).toBe('CLUSTER_QUORUM_UNAVAILABLE');
    expect(allShown(fleet)).toEqual(['0', '1']);
    const late = choose(fleet, asked, second, keep(asked));
    fleet.run(3_000);
    expect(resultOf(asked, late)).toBe('acked');
    expect(allShown(fleet)).toEqual(['1']);
  });

  it('has not reported success unless a quorum knows the decision', () => {
    const { fleet } = metAgain([3, 2]);
    const leader = fleet.at(0);
    fleet.letThrough = ({ type }) => type !== 'decree';
    const id = choose(fleet, leader, fleet.at(3), { kind: 'merge' });
    fleet.run(8_000);
    expect(resultOf(leader, id)).toBe('CLUSTER_QUORUM_UNAVAILABLE');
  });

  it('gets no reservations after another node leads (P4, L3)', () => {
    const { fleet } = metAgain([3, 3]);
    const [old, next] = [fleet.at(0), fleet.at(1)];
    fleet.letThrough = ({ type }) => type !== 'propose';
    const first = choose(fleet, old, fleet.at(3), keep(old));
    fleet.run(50);
    fleet.letThrough = () => true;
    for (const site of fleet.alive.filter((each) => each !== old))
      fleet.give(site, { type: 'leader', leader: next.info.incarnation, token: 2 });
    fleet.run(1_000);
    const second = choose(fleet, fleet.at(4), fleet.at(1), keep(fleet.at(3)));
    fleet.run(8_000);
    expect([resultOf(old, first), resultOf(fleet.at(4), second)]).toEqual([
      'CLUSTER_QUORUM_UNAVAILABLE',
      'acked',
    ]);
    expect(allShown(fleet)).toEqual(['1']);
  });
});

describe('frequent changes of the leader (P4)', () => {
  it('let one of several choices take effect on all nodes', () => {
    for (let seed = 1; seed <= 15; seed++) {
      const { fleet } = metAgain([3, 2], { seed });
      for (let token = 2; token < 8; token++) {
        fleet.lead(fleet.at(Math.floor(fleet.random() * 5)), token);
        const [at, kept] = [Math.floor(fleet.random() * 5), Math.floor(fleet.random() * 5)];
        choose(fleet, fleet.at(at), fleet.at(at < 3 ? 3 : 0), keep(fleet.at(kept)));
        fleet.run(fleet.random() * 6);
      }
      fleet.run(15_000);
      if (waitingAt(fleet.at(0)).length > 0) toAutomatic(fleet);
      expect(allShown(fleet)).toHaveLength(1);
      for (const site of fleet.alive) expect(waitingAt(site)).toEqual([]);
    }
  });
});

describe('a choice that was recorded for an earlier partition (P4)', () => {
  /** One voter records the choice. It is never decided, and the sides merge without it. */
  const recordedOnly = (choiceOf: (kept: Site) => Choice): Fleet => {
    const { fleet, sides } = metAgain([3, 2]);
    const [first, second] = fleet.sites as [Site, Site];
    fleet.letThrough = ({ type }, _, to) => (type === 'propose' ? to === second : type !== 'accepted');
    choose(fleet, first, fleet.at(3), choiceOf(first));
    fleet.run(50);
    fleet.lead(undefined, 2);
    toAutomatic(fleet);
    expect(allShown(fleet)).toEqual(['0+1']);
    fleet.give(first, { type: 'recovery', mode: 'manual' });
    for (const [side, [writer]] of sides.entries()) fleet.set(writer as Site, `later${side}`, 'v', 'local');
    fleet.run(1_000);
    fleet.split(...sides);
    fleet.run(5_000);
    for (const [side, [writer]] of sides.entries()) fleet.set(writer as Site, `own${side}`, 'v', 'local');
    fleet.run(5_000);
    fleet.heal();
    fleet.run(1_500);
    // The new leader asks the voter with the record.
    fleet.lead(fleet.at(2), 3);
    return fleet;
  };
  const keys = (fleet: Fleet) =>
    fleet.alive.map((site) => Object.keys(fleet.content(site)).filter((key) => key.startsWith('own')));

  it('does not merge the next partition of the same sides', () => {
    const fleet = recordedOnly(() => ({ kind: 'merge' }));
    const id = choose(fleet, fleet.at(1), fleet.at(3), keep(fleet.at(0)));
    fleet.run(8_000);
    expect(resultOf(fleet.at(1), id)).toBe('acked');
    expect(keys(fleet)).toEqual(fleet.alive.map(() => ['own0']));
  });

  it('does not keep a side of the next partition of the same sides', () => {
    const fleet = recordedOnly(keep);
    const id = choose(fleet, fleet.at(1), fleet.at(3), { kind: 'merge' });
    fleet.run(8_000);
    expect(resultOf(fleet.at(1), id)).toBe('acked');
    expect(keys(fleet)).toEqual(fleet.alive.map(() => ['own0', 'own1']));
    for (const site of fleet.alive) expect(site.machine.status().ready).toBe(true);
  });
});
