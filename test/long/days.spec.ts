/** Generated days with new seeds. `DAYS` sets their number. */
import { copyDaysToRelease, DAYS_MS, runDays } from '../support/days.js';

jest.setTimeout(DAYS_MS + 60_000);

it('gets the work of new days done', async () => {
  expect(await runDays(`--days ${process.env['DAYS'] ?? 300} --keep test-results/days`)).toMatch(
    /^0 of \d+ days/m,
  );
});

it('finds the faults of 0.3.0', async () => {
  const output = await runDays('--seed 3,4,23', copyDaysToRelease('0.3.0'));
  for (const fault of [
    '0 nodes work on the feed',
    'a ready store lacks an update',
    'the token of the wallet does not grow',
    'a tick of report vanishes',
  ])
    expect(output).toContain(fault);
});
