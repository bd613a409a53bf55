/** The campaigns of `test/simulator/campaigns` with many seeds, and the seeds of its mutants without their faults. */
import { FAULT_CAMPAIGNS, chooseSeeds } from '../../simulator/campaigns/campaigns.js';
import { firstViolation } from '../../simulator/campaigns/first-violation.js';
import { MUTANTS } from '../../simulator/mutants/index.js';
import { argumentsFor, storedSeeds } from '../../simulator/mutants/mutation.js';

jest.setTimeout(30 * 60_000);

describe('campaigns', () => {
  it.each(FAULT_CAMPAIGNS)('$title, for up to $seeds seeds', async ({ options, seeds }) => {
    expect(await firstViolation(...options.split(' '), ...chooseSeeds(seeds))).toBeNull();
  });
});

describe('the protocol passes the seed that kills the mutant in which', () => {
  it.each(MUTANTS.map((mutant) => [mutant.fault, mutant] as const))('%s', async (fault, mutant) => {
    const seed = ['--from', `${storedSeeds()[fault]}`, '--seeds', '1'];
    expect(await firstViolation(...argumentsFor(mutant), ...seed)).toBeNull();
  });
});
