import * as fc from 'fast-check';
import { Balancer, chooseOwner, type ElectionKind, type OwnedElection } from './balancer.js';

const QUIET_MS = 30_000;

function kindOf(loads: readonly number[], more: Partial<OwnedElection> = {}): ElectionKind {
  const elections = loads.flatMap((load, node) =>
    Array.from({ length: load }, (_, at) => ({ name: `${node}:${at}`, owner: `n${node}`, ...more })),
  );
  return { takers: loads.map((_, node) => `n${node}`), elections };
}

function review(balancer: Balancer, kind: ElectionKind, now: number) {
  return balancer.step({ type: 'review', nodes: kind.takers, listKinds: () => [kind] }, now);
}

function plan(self: string, kind: ElectionKind) {
  const balancer = new Balancer(self, QUIET_MS);
  expect([...review(balancer, kind, 0), ...review(balancer, kind, QUIET_MS - 1)]).toEqual([]);
  return review(balancer, kind, QUIET_MS);
}

describe('the balancer (L22)', () => {
  it('brings any loads within a tenth plus one in one round, and moves no election twice, whether the nodes act at once or in turn', async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.array(fc.nat(120), { minLength: 1, maxLength: 7 }),
        fc.boolean(),
        async (loads, isAtOnce) => {
          const first = kindOf(loads);
          const moved = new Map<string, string>();
          const view = (): ElectionKind => ({
            ...first,
            elections: first.elections.map(({ name, owner }) => ({ name, owner: moved.get(name) ?? owner })),
          });
          for (const node of first.takers)
            for (const { election, heir } of plan(node, isAtOnce ? first : view())) {
              expect(moved.has(election)).toBe(false);
              moved.set(election, heir);
            }
          const { takers, elections } = view();
          const counts = takers.map((node) => elections.filter(({ owner }) => owner === node).length);
          expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(
            elections.length / takers.length / 10 + 1,
          );
        },
      ),
      { seed: 1, numRuns: 100 },
    );
  });

  it('leaves running work, and avoids a node on which an election has failed', () => {
    expect(plan('n0', kindOf([6, 0], { busyWith: 'work' }))).toEqual([]);
    expect(plan('n0', kindOf([6, 0], { avoids: ['n1'] }))).toEqual([]);
    expect(plan('n0', kindOf([6, 0], { busyWith: 'calls' }))).toHaveLength(3);
  });

  it('waits twice as long after each round that has not helped', () => {
    const [balancer, kind] = [new Balancer('n0', QUIET_MS), kindOf([6, 0])];
    const rounds = Array.from({ length: 17 }, (_, at) => at).filter(
      (at) => review(balancer, kind, at * QUIET_MS).length > 0,
    );
    expect(rounds).toEqual([1, 2, 4, 8, 16]);
  });

  it('gives a new election, and those of a leaving node, to the lightest nodes', () => {
    expect(chooseOwner({ name: 'new', owner: undefined }, kindOf([3, 1, 2]))).toBe('n1');
    const moves = new Balancer('n0', QUIET_MS).step({ type: 'leave', kinds: [kindOf([4, 4, 0])] }, 0);
    expect(moves.map(({ heir }) => heir)).toEqual(['n2', 'n2', 'n2', 'n2']);
  });
});
