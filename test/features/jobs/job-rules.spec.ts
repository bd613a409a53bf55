/** Runs the scenarios of jobs on both backends, and shows that each of their mutants is detected. */
import { seededRandom } from '@nest-cluster/protocol';
import { JobStage } from './jobs.fixture.js';
import { findPrototypes, JOB_RULE_MUTANTS } from './mutants.fixture.js';
import { SCENARIOS, type Scenario } from './scenarios.fixture.js';

type Backend = 'mesh' | 'engine';

const SEEDS = [1, 2];

async function findViolations(scenario: Scenario, backend: Backend, seed: number): Promise<string[]> {
  const stage = new JobStage({ backend, seed });
  const random = seededRandom(seed);
  const violations: string[] = [];
  try {
    await scenario.run({
      stage,
      // Two seeds in a row try both ways of a choice.
      draw: (min, max) => min + (max - min === 1 ? seed % 2 : Math.floor(random() * (max - min + 1))),
      check: (holds, violation) => void (holds || violations.push(violation)),
    });
    return violations;
  } finally {
    await stage.cluster?.close();
  }
}

afterEach(() => jest.restoreAllMocks());

for (const [name, scenario] of Object.entries<Scenario>(SCENARIOS))
  for (const backend of scenario.onlyEngine ? (['engine'] as const) : (['engine', 'mesh'] as const))
    for (const seed of SEEDS)
      it(`${scenario.rule} holds with ${name}, on the ${backend} with seed ${seed}`, async () =>
        expect(await findViolations(scenario, backend, seed)).toEqual([]));

describe('a scenario detects that', () => {
  let prototypes: ReadonlyMap<string, object>;
  beforeAll(async () => void (prototypes = await findPrototypes()));

  for (const { fault, scenario, backend = 'engine', apply } of JOB_RULE_MUTANTS)
    it(`${fault}`, async () => {
      apply(prototypes);
      const violations: string[] = [];
      for (const seed of SEEDS)
        if (violations.length === 0)
          violations.push(...(await findViolations(SCENARIOS[scenario], backend, seed)));
      expect(violations).not.toEqual([]);
    });
});
