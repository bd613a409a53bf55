// Ephemeral entries under random faults, and mutants that their checkers must detect.
import { firstViolation } from './first-violation.js';
import { EPHEMERAL_MUTANTS } from './mutants/ephemeral.js';
import { runMutants } from './run-mutants.js';

describe('ephemeral entries in the simulation', () => {
  const seeds = ['--ephemeral', '--seeds', '8', '--minutes', '2'];

  it('B6: are visible exactly while their node is up, for 8 seeds of two minutes', async () => {
    expect(await firstViolation(...seeds)).toBeNull();
  });

  it('B6: are requested again if a part of their snapshot is lost (seed 8500382)', async () => {
    expect(await firstViolation('--ephemeral', '--from', '8500382', '--seeds', '1')).toBeNull();
  });

  it('B6: arrive within a second if each node is linked to only two others', async () => {
    expect(await firstViolation(...seeds, '--scenarios', 'ring')).toBeNull();
  });
});

runMutants('ephemeral entries', EPHEMERAL_MUTANTS);
