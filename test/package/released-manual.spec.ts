/** A program that follows the released manual keeps working, unless the changelog has an upgrade step for it. */
import { mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LAST_RELEASE as RELEASE } from '../support/release.js';
import { DIFFERENCES } from './released-manual/differences.js';
import { compileExamples, RUN_MS, runExamples, unpackManual } from './released-manual/examples.js';

it(
  `the examples of ${RELEASE} compile and run, except for those in differences.ts`,
  () => {
    const folder = realpathSync(mkdtempSync(join(tmpdir(), 'nest-cluster-manual-')));
    try {
      unpackManual(RELEASE, folder);
      const failures = [...compileExamples(folder), ...runExamples(folder)];
      expect({
        unlisted: failures.filter(
          ({ example }) => !DIFFERENCES.some((each) => example.startsWith(each.example)),
        ),
        needless: DIFFERENCES.filter(
          (each) => !failures.some(({ example }) => example.startsWith(each.example)),
        ),
      }).toEqual({ unlisted: [], needless: [] });
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
  2 * RUN_MS,
);

it(`each difference names one file, and quotes an upgrade step of a release after ${RELEASE}`, () => {
  const changelog = readFileSync(join(__dirname, '../../CHANGELOG.md'), 'utf8');
  const [later = '', released] = changelog.split(`\n## ${RELEASE}\n`);
  const sections = later.split(/^#{2,3} /m).filter((section) => section.startsWith('Upgrade steps\n'));
  const steps = sections.join('').replaceAll(/\s+/g, ' ');
  expect(released).toBeDefined();
  expect(DIFFERENCES.filter(({ example }) => !/^\S+\.ts(:|$)/.test(example))).toEqual([]);
  expect(DIFFERENCES.filter(({ step }) => !step.trim().includes(' ') || !steps.includes(step))).toEqual([]);
});
