// The compiled protocol and codec under random faults.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { CAMPAIGNS } from './campaigns.js';
import { firstViolation } from './first-violation.js';
import { LEADERSHIP_MUTANTS } from '../mutants/leadership.js';
import { argumentsFor, buildMutant, storedSeeds } from '../mutants/mutation.js';

const cli = resolve(__dirname, '../dist/cli.js');

/** Runs the compiled command-line tool. */
function sim(...args: readonly string[]): { status: number | null; output: string } {
  const options = { encoding: 'utf8', maxBuffer: 1 << 28 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [cli, ...args], options);
  return { status, output: stdout + stderr };
}

describe('the simulation', () => {
  it.each(CAMPAIGNS)('$title', async ({ options }) => {
    expect(await firstViolation(...options.split(' '), '--seeds', '1')).toBeNull();
  });
});

describe('the command-line tool of the simulator', () => {
  it('distributes seeds over processes', () => {
    expect(sim('--seeds', '6', '--minutes', '1', '--jobs', '2').output).toMatch(/^6 seeds, 0 broken/);
  });

  it('prints the seed and its settings first, and the same trace in each process', () => {
    const [once, again] = [0, 1].map(() => sim('--seed', '42', '--minutes', '2').output);
    expect(once).toBe(again);
    expect(once?.split('\n').slice(0, 2)).toEqual([
      'seed 42',
      expect.stringMatching(/^settings \{"seed":42,/),
    ]);
  });

  it('ends at the first violation, and prints the command for its replay', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-mutant-'));
    const [mutant] = LEADERSHIP_MUTANTS;
    await buildMutant(folder, mutant);
    const seed = storedSeeds()[mutant.fault];
    const { status, output } = sim(
      ...argumentsFor(mutant),
      '--protocol',
      folder,
      '--from',
      `${seed}`,
      '--first',
      '--jobs',
      '1',
    );
    rmSync(folder, { recursive: true, force: true });
    expect([status, output]).toEqual([
      1,
      expect.stringMatching(
        `^seed ${seed} breaks L1 at .*\n {2}npm run sim -- --seed ${seed} --minutes 4 --scenarios lateAnswers\n1 seeds, 1 broken`,
      ),
    ]);
  });
});
