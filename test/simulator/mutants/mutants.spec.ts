// Each mutant on its stored seed. With UPDATE_SEEDS set, the spec searches a new seed for each mutant that survives.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { firstViolation } from '../campaigns/first-violation.js';
import { MUTANTS } from './index.js';
import type { Mutant } from './mutant.js';
import { argumentsFor, buildMutant, storedSeeds, storeSeed } from './mutation.js';
import { SwitchedMutants } from './switched-mutants.js';

const UPDATES = process.env['UPDATE_SEEDS'] !== undefined;
const SEARCH_MS = 60 * 60_000;

const root = mkdtempSync(join(tmpdir(), 'nest-cluster-mutants-'));
const switched = new SwitchedMutants(join(root, 'switched'));
beforeAll(() => switched.build(MUTANTS));
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** Each build needs a new folder, because the simulator imports a path only once. */
const createFolder = (): string => mkdtempSync(join(root, 'mutant-'));

const run = (mutant: Mutant, seed: number, ...more: readonly string[]) =>
  firstViolation(...argumentsFor(mutant), '--from', `${seed}`, '--seeds', '1', ...more);

async function kills(mutant: Mutant, seed: number, folder: string): Promise<boolean> {
  const violation = await run(mutant, seed, '--protocol', folder);
  return violation !== null && mutant.breaks.includes(violation.rule);
}

async function search(mutant: Mutant, folder: string): Promise<number> {
  const { seedsMax = 400, breaks } = mutant;
  for (let seed = 1; seed <= seedsMax; seed++) {
    if (!(await kills(mutant, seed, folder))) continue;
    // A seed that also fails without the mutation says nothing about the mutant.
    expect(await run(mutant, seed)).toBeNull();
    return seed;
  }
  throw new Error(
    `None of ${seedsMax} seeds breaks ${breaks.join(' or ')}. Add a scenario or a checker that shows the fault`,
  );
}

async function killsSwitched(mutant: Mutant, seed: number): Promise<boolean> {
  const folder = createFolder();
  return switched.writeSwitch(folder, mutant) && kills(mutant, seed, folder);
}

async function verdictOn(mutant: Mutant): Promise<string> {
  const stored = storedSeeds()[mutant.fault];
  if (stored !== undefined && (await killsSwitched(mutant, stored))) {
    if (UPDATES) storeSeed(mutant, stored);
    return 'killed';
  }
  // A switch does not reach code that runs while the protocol loads.
  const folder = createFolder();
  await buildMutant(folder, mutant);
  const isKilled = stored !== undefined && (await kills(mutant, stored, folder));
  if (UPDATES) storeSeed(mutant, isKilled ? stored : await search(mutant, folder));
  return isKilled || UPDATES ? 'killed' : 'no stored seed kills it: UPDATE_SEEDS=1 searches one';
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

it('a mutant that was switched on leaves nothing behind for the next one', async () => {
  const [first] = MUTANTS;
  const other = MUTANTS.find(({ file }) => file.startsWith('jobs/'));
  if (first === undefined || other === undefined) throw new Error('Two mutants are needed');
  const seed = storedSeeds()[first.fault] ?? 1;
  expect(await killsSwitched(first, seed)).toBe(true);

  const folder = createFolder();
  expect(switched.writeSwitch(folder, other)).toBe(true);
  expect(await run(first, seed, '--protocol', folder)).toBeNull();
});

it('each mutant has a seed of its own, and no other seed is stored', () => {
  expect(Object.keys(storedSeeds()).sort()).toEqual(MUTANTS.map(({ fault }) => fault).sort());
});
