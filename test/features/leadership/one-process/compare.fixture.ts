/** Compares three replicas with one plain Nest process. */
import { Performance, type Note, type Packages } from './perform.fixture.js';
import { drawProgram } from './programs.fixture.js';

/** The differences that remain, by their names in the manual, and how the programs allow for each. */
export const RULES = {
  'Late ticks':
    'Times may differ by SLACK_MS, the runs of the start are only counted, and no leader steps down during a run.',
  'One registry for each process': 'Each replica makes the calls that change a timer.',
  'Runs on the leader': 'The flags of a CronJob and the end of its stop() are read on the leader.',
  'No result': 'The method returns nothing, and errors are compared by their message.',
  'Unknown callers': 'Each timer that calls the method has a decorator or is in the registry.',
  'Callers without a record': 'No such timer fires while the leader changes.',
  'Calls in hooks': 'A hook does not look at the run that it has asked for.',
  'Longer shutdown': 'Replicas may finish a run that one process cuts.',
} as const;

const SLACK_MS = 400;

const isLike = (one: Note, other: Note | undefined): boolean =>
  one.text === other?.text && Math.abs(one.at - other.at) <= SLACK_MS;

function findDifferences(expected: readonly Note[], seen: readonly Note[]): string[] {
  const show = (notes: readonly Note[]): string =>
    notes.map(({ at, text }) => `${at} ${text}`.trim()).join(', ');
  return [...new Set([...expected, ...seen].map(({ what }) => what))].flatMap((what) => {
    const [one = [], three = []] = [expected, seen].map((notes) =>
      notes.filter((note) => note.what === what),
    );
    const isSame =
      what === 'cut'
        ? three.every((note) => one.some((other) => isLike(note, other)))
        : one.length === three.length && one.every((note, index) => isLike(note, three[index]));
    return isSame ? [] : [`${what}: [${show(one)}] became [${show(three)}]`];
  });
}

/** Returns a text for each backend on which the program differs, and the number of its runs in one process. */
export async function compareProgram(
  seed: number,
  packages: Packages,
): Promise<{ differences: string[]; runs: number }> {
  const program = drawProgram(seed);
  const expected = await new Performance(program, 'one process', packages).perform();
  const differences: string[] = [];
  for (const backend of ['mesh', 'engine'] as const) {
    const found = findDifferences(expected, await new Performance(program, backend, packages).perform());
    if (found.length > 0)
      differences.push(`${JSON.stringify(program)} on the ${backend}: ${found.join('; ')}`);
  }
  return { differences, runs: expected.filter(({ what }) => what === 'run').length };
}

/** Returns the differences of the programs with these seeds. */
export async function comparePrograms(from: number, count: number, packages: Packages): Promise<string[]> {
  const all: string[] = [];
  let allRuns = 0;
  for (let seed = from; seed < from + count; seed++) {
    const { differences, runs } = await compareProgram(seed, packages);
    all.push(...differences);
    allRuns += runs;
  }
  return allRuns < count ? [`${count} programs have only ${allRuns} runs`, ...all] : all;
}
