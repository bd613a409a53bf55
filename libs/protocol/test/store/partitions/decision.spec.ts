import type { Fleet, Site } from '../../../src/store/fleet.fixture.js';
import type { Choice } from '../../../src/store/message-parts.js';
import type { StoreMessage } from '../../../src/store/message.js';
import {
  allShown,
  choose,
  keep,
  metAgain,
  sidesShown,
  toAutomatic,
  waitingAt,
} from '../../../src/store/partitions/partitions.fixture.js';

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
  it('says that it may still take effect if its node does not get the commit', () => {
    const { fleet } = metAgain([3, 2]);
    fleet.letThrough = ({ type }, _from, to) => type !== 'chunk' || to !== fleet.at(3);
    choose(fleet, fleet.at(3), fleet.at(1), keep(fleet.at(0)));
    fleet.run(20_000);
    expect(sidesShown(fleet, fleet.at(4))).toBe('0');
    expect(fleet.at(3).effects.findLast(({ type }) => type === 'failed')).toMatchObject({
      code: 'CLUSTER_QUORUM_UNAVAILABLE',
      reason: expect.stringContaining('may still take effect'),
    });
  });

  it('is rejected without a leader, and changes nothing', () => {
    const { fleet } = metAgain([3, 2]);
    fleet.register.hasLeader = false;
    const id = choose(fleet, fleet.at(1), fleet.at(3), { kind: 'merge' });
    fleet.run(7_000);
    expect(resultOf(fleet.at(1), id)).toBe('CLUSTER_QUORUM_UNAVAILABLE');
    expect(fleet.alive.map((site) => sidesShown(fleet, site))).toEqual(['0', '0', '0', '1', '1']);
    for (const site of fleet.alive) expect(waitingAt(site)).toHaveLength(1);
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

describe('a node that fails during a choice (P4)', () => {
  it.each([
    ['coordinator', 4],
    ['executor', 0],
  ])('as its %s, at any message, lets exactly one choice take effect', (_, index) => {
    for (let time = 0; hasFailedAt(time); time += 3);

    function hasFailedAt(time: number): boolean {
      const { fleet } = metAgain([3, 2]);
      when(fleet, 'choice', time, () => {
        fleet.crash(fleet.at(index));
        return true;
      });
      choose(fleet, fleet.at(4), fleet.at(0), keep(fleet.at(0)));
      fleet.run(8_000);
      const id = choose(fleet, fleet.at(3), fleet.at(1), keep(fleet.at(3)));
      fleet.run(8_000);
      expect(allShown(fleet)).toEqual([resultOf(fleet.at(3), id) === 'acked' ? '1' : '0']);
      for (const site of fleet.alive) expect(waitingAt(site)).toEqual([]);
      return !fleet.at(index).alive;
    }
  });
});

describe('choices in quick succession (P4)', () => {
  it('let one of several choices take effect on all nodes', () => {
    for (let seed = 1; seed <= 15; seed++) {
      const { fleet } = metAgain([3, 2], { seed });
      for (let count = 0; count < 6; count++) {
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
  /** The register has the choice, but no other node learns of it, and the sides merge without it. */
  const recordedOnly = (choiceOf: (kept: Site) => Choice): Fleet => {
    const { fleet, sides } = metAgain([3, 2]);
    const first = fleet.at(0);
    fleet.letThrough = ({ type }) => type !== 'choice';
    choose(fleet, first, fleet.at(3), choiceOf(first));
    fleet.run(7_000);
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
