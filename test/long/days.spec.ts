/** Generated days with new seeds. `DAYS` sets their number, and `DAYS_SEED` the first seed. */
import { copyDaysToRelease, DAYS_MS, runDays } from '../support/days.js';
import { LAST_RELEASE } from '../support/release.js';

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

it.each([
  ['0.3.0', '0 nodes work on the feed', 1],
  ['0.3.0', 'a ready store lacks an update', 1],
  ['0.3.0', 'the token of the export 1 does not grow', 143],
  ['0.3.0', 'a tick of report vanishes', 1],
  ['0.4.0', 'an attempt fails although its method was not called', 12],
  ['0.4.0', 'a method begins after its run has ended', 2],
  ['0.4.0', 'one replica uses up all attempts', 13],
  ['0.4.0', 'the run of a crashed node is repeated late', 175],
  ['0.4.0', 'the cache serves an outdated value', 19],
])('finds in %s that %s', async (version, fault, seed) => {
  const args = ['--seed', String(seed), '--days', '300', '--until', fault];
  expect(await runDays(args, copyDaysToRelease(version))).toContain(fault);
});
