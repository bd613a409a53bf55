/** Two choices for different partitions of three sides, which have one side in common (P4). */
import type { Site } from '../../../src/store/fleet.fixture.js';
import { choose, keep, metAgain, sidesShown } from '../../../src/store/partitions/partitions.fixture.js';

const SIDES = [0, 1, 2];

/** A choice on the side `at` for its partition from `other`. Without `kept`, it is a merge. */
interface Plan {
  readonly at: number;
  readonly other: number;
  readonly kept: number | undefined;
}

const plansOf = (one: number, two: number): Plan[] =>
  [undefined, one, two].flatMap((kept) => [
    { at: one, other: two, kept },
    { at: two, other: one, kept },
  ]);

const droppedBy = ({ at, other, kept }: Plan): number | undefined =>
  kept === undefined ? undefined : kept === at ? other : at;

/** Makes the choices, and returns their results and the sides whose writes each node shows. */
function play(plans: readonly Plan[], apartMs: number) {
  const { fleet, sides } = metAgain([2, 2, 2]);
  const first = (side: number): Site => sides[side]?.[0] as Site;
  const ids = plans.map(({ at, other, kept }) => {
    const id = choose(
      fleet,
      first(at),
      first(other),
      kept === undefined ? { kind: 'merge' } : keep(first(kept)),
    );
    fleet.run(apartMs);
    return id;
  });
  fleet.run(12_000);
  const results = plans.map(({ at }, index) => first(at).results.get(ids[index] ?? -1));
  const shown = fleet.alive.map((site) => sidesShown(fleet, site).split('+').map(Number));
  return { results, shown };
}

describe('two choices with one side in common (P4)', () => {
  it.each([0, 2])(
    'drop and merge exactly the sides that the successful ones name (%d ms apart)',
    (apartMs) => {
      for (const plans of plansOf(0, 1).flatMap((one) => plansOf(1, 2).map((two) => [one, two]))) {
        const { results, shown } = play(plans, apartMs);
        const acked = plans.filter((_plan, index) => results[index] === 'acked');
        const lost = SIDES.filter((side) => !shown.flat().includes(side));
        const dropped = SIDES.filter((side) => acked.map(droppedBy).includes(side));
        const merged = acked.flatMap(({ at, other, kept }) => (kept === undefined ? [at, other] : []));
        const mixed = shown.filter((sides) => sides.length > 1).flat();
        const unasked = mixed.filter((side) => !merged.includes(side));
        expect(acked).not.toEqual([]);
        expect({ plans, results, lost, unasked }).toEqual({ plans, results, lost: dropped, unasked: [] });
      }
    },
  );

  it('both succeed one after the other if they keep that side', () => {
    const { results, shown } = play(
      [0, 2].map((other) => ({ at: 1, other, kept: 1 })),
      100,
    );
    expect(results).toEqual(['acked', 'acked']);
    expect(new Set(shown.flat())).toEqual(new Set([1]));
  });

  it('contradict each other if both drop that side', () => {
    const { results } = play(
      [0, 2].map((at) => ({ at, other: 1, kept: at })),
      0,
    );
    expect(results).toEqual(['acked', 'CLUSTER_QUORUM_UNAVAILABLE']);
  });
});
