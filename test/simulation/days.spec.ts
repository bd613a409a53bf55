/** Generated days with fixed seeds. `npm run days -- --seed <n> --shrink --notes` explains one that fails. */
import { DAYS_MS, runDays } from '../support/days.js';

jest.setTimeout(DAYS_MS + 60_000);

it('gets the work of each day done', async () => {
  expect(await runDays('--seed 1 --days 40')).toMatch(/^0 of 40 days/m);
});

it('passes the days that have found faults in the history and in the warnings', async () => {
  expect(await runDays('--seed 10407,10529,20563,20683')).toMatch(/^0 of 4 days/m);
});
