/** The campaigns of `test/simulator/campaigns` about deploys and changing voters, with many seeds. */
import { DEPLOY_CAMPAIGNS, chooseSeeds } from '../../simulator/campaigns/campaigns.js';
import { firstViolation } from '../../simulator/campaigns/first-violation.js';

jest.setTimeout(30 * 60_000);

it.each(DEPLOY_CAMPAIGNS)('$title, for up to $seeds seeds', async ({ options, seeds }) => {
  expect(await firstViolation(...options.split(' '), ...chooseSeeds(seeds))).toBeNull();
});
