/** Programs keep working: what succeeds in generated stories with the last release succeeds with this build, and takes about as long. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { copyDaysToRelease, DAYS, DAYS_MS } from '../../support/days.js';
import { LAST_RELEASE } from '../../support/release.js';

const STORIES = 200;
const COMPARISON_MS = 2 * DAYS_MS;

jest.setTimeout(COMPARISON_MS + 60_000);

function compareDays(former: string, current: string, seeds: readonly number[]): string {
  const command = [
    '--max-semi-space-size=64',
    join(current, 'comparison/main.js'),
    former,
    ...seeds.map(String),
  ];
  const { stdout, stderr } = spawnSync(process.execPath, command, {
    env: {},
    timeout: COMPARISON_MS,
    encoding: 'utf8',
  });
  return stdout + stderr;
}

it.each([LAST_RELEASE])('finds nothing that is worse than in %s', (release) => {
  const seeds = Array.from({ length: STORIES }, (_, index) => index + 1);
  const output = compareDays(copyDaysToRelease(release), DAYS, seeds);
  process.stdout.write(output);
  expect(output).toContain(`${STORIES} stories show 0 regressions`);
});
