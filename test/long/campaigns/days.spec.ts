/** Generated days with new seeds. `DAYS` sets their number, and `DAYS_SEED` the first seed. */
import { copyDaysToRelease, DAYS_MS, runDays } from '../../support/days.js';
import { LAST_RELEASE } from '../../support/release.js';

jest.setTimeout(DAYS_MS + 60_000);

it('gets the work of new days done', async () => {
  const args = [
    '--days',
    process.env['DAYS'] ?? '300',
    ...(process.env['DAYS_SEED'] ? ['--seed', process.env['DAYS_SEED']] : []),
    '--keep',
    'test-results/days',
    '--former',
    copyDaysToRelease(LAST_RELEASE),
  ];
  const output = await runDays(args);
  expect(output).toMatch(/^0 of \d+ days/m);
  expect(output).not.toContain('It never happened');
});
