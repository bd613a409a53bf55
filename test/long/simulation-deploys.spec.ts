/** The campaigns of `test/simulation` about deploys and changing voters, with many seeds. */
import { DEPLOY_CAMPAIGNS } from '../simulation/campaigns.js';
import { firstViolation } from '../simulation/first-violation.js';

jest.setTimeout(30 * 60_000);

it.each(DEPLOY_CAMPAIGNS)('$title, for $seeds seeds', async ({ options, seeds }) => {
  expect(await firstViolation(...options.split(' '), '--seeds', `${seeds}`)).toBeNull();
});
