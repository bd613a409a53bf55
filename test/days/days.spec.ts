/** Generated days with fixed seeds. `npm run days -- --seed <n> --shrink --notes` explains one that fails. */
import { DAYS_MS, runDays } from '../support/days.js';

jest.setTimeout(DAYS_MS + 60_000);

it('gets the work of each day done', async () => {
  expect(await runDays('--seed 1 --days 40')).toMatch(/^0 of 40 days/m);
});

it('passes the days that have found faults in the history, the warnings, the tokens and the times', async () => {
  expect(
    await runDays(
      '--seed 10407,10529,20563,20683,80319,81434,81786,83304,84836,85121,85306,85513,85637,367341749',
    ),
  ).toMatch(/^0 of 14 days/m);
});

it('passes the days with a catalog that find the faults of a leader-only listener', async () => {
  expect(await runDays('--seed 47,54,55,57,122,127,472')).toMatch(/^0 of 7 days/m);
});
