// Each mutant on its stored seed. `npm run mutants` sets UPDATE_SEEDS, and searches a new seed for each mutant that survives.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { firstViolation } from './first-violation.js';
import { MUTANTS } from './mutants/index.js';
import type { Mutant } from './mutants/mutant.js';
import { argumentsFor, buildMutant, storedSeeds, storeSeed } from './mutation.js';

const UPDATES = process.env['UPDATE_SEEDS'] !== undefined;
const SEARCH_MS = 60 * 60_000;

let folder: string;
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'nest-cluster-mutant-'))));
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const run = (mutant: Mutant, seed: number, ...more: readonly string[]) =>
  firstViolation(...argumentsFor(mutant), '--from', `${seed}`, '--seeds', '1', ...more);

async function kills(mutant: Mutant, seed: number): Promise<boolean> {
  const violation = await run(mutant, seed, '--protocol', folder);
  return violation !== null && mutant.breaks.includes(violation.rule);
}

async function search(mutant: Mutant): Promise<number> {
  const { seedsMax = 400, breaks } = mutant;
  for (let seed = 1; seed <= seedsMax; seed++) {
    if (!(await kills(mutant, seed))) continue;
    // A seed that also fails without the mutation says nothing about the mutant.
    expect(await run(mutant, seed)).toBeNull();
    return seed;
  }
  throw new Error(
    `None of ${seedsMax} seeds breaks ${breaks.join(' or ')}. Add a scenario or a checker that shows the fault`,
  );
}

async function verdictOn(mutant: Mutant): Promise<string> {
  await buildMutant(folder, mutant);
  const stored = storedSeeds()[mutant.fault];
  const isKilled = stored !== undefined && (await kills(mutant, stored));
  if (UPDATES) storeSeed(mutant, isKilled ? stored : await search(mutant));
  return isKilled || UPDATES ? 'killed' : 'no stored seed kills it: npm run mutants searches one';
}

describe('the simulator detects that', () => {
  it.each(MUTANTS.map((mutant) => [mutant.fault, mutant] as const))(
    '%s',
    async (_fault, mutant) => {
      expect(await verdictOn(mutant)).toBe('killed');
    },
    UPDATES ? SEARCH_MS : undefined,
  );
});

it('each mutant has a seed of its own, and no other seed is stored', () => {
  expect(Object.keys(storedSeeds()).sort()).toEqual(MUTANTS.map(({ fault }) => fault).sort());
});
