/** The days find each planted fault. A search begins at the seed that found it last, and ends at its first find. */
import { join } from 'node:path';
import { buildWithPlants } from '../../days/plants/planted-build.js';
import { PLANTS } from '../../days/plants/plants.js';
import { DAYS_MS, runDays } from '../../support/days.js';

let folder: string;

jest.setTimeout(DAYS_MS + 60_000);
beforeAll(() => void (folder = buildWithPlants(join(__dirname, '../../..'))));

it.each(Object.entries(PLANTS))('finds that %s', async (name, { fault, seed }) => {
  const args = ['--seed', String(seed), '--days', '400', '--until', fault];
  expect(await runDays(args, folder, { DAYS_PLANT: name })).toContain(fault);
});
