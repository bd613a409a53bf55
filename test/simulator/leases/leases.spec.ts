/** Hours of an election by a lease on a register, with random faults (L1, L3, L6). */
import { leaseTiming } from '@nest-cluster/protocol';
import { LeaseElection } from './lease-election.js';
import { SimulatedEnvironment, type LeaseMutant } from './simulated-environment.js';

const HOUR_MS = 3_600_000;
const timing = leaseTiming(10_000);

const simulated = (seed: number, mutant?: LeaseMutant, drift = 0.01): Promise<LeaseElection> =>
  new LeaseElection(
    { seed, timing, candidates: 3, drift },
    (election) => new SimulatedEnvironment(election, mutant),
  ).run(HOUR_MS);

const isFound = async (mutant?: LeaseMutant, drift?: number): Promise<boolean> => {
  for (let seed = 0; seed < 60; seed++)
    if (/: L[13]:/.test((await simulated(seed, mutant, drift)).violations.join())) return true;
  return false;
};

describe('an hour with faults', () => {
  it('has at most one leader, growing tokens, and a leader whenever there is no fault', async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const { violations, tokens, leaderlessMs } = await simulated(seed);
      expect(violations).toEqual([]);
      expect(tokens.length).toBeGreaterThan(20);
      expect(leaderlessMs).toBeLessThan(HOUR_MS / 3);
    }
  });

  it('violates a rule with a clock drift of a third', async () => {
    expect(await isFound(undefined, 0.33)).toBe(true);
  });

  it.each([
    'incarnationless',
    'unchecked',
    'absentIsFree',
    'emptyIsFree',
    'overlong',
    'wallBlind',
    'eraless',
  ] as const)('violates a rule with the mutation: %s', async (mutant) => {
    expect(await isFound(mutant)).toBe(true);
  });
});
