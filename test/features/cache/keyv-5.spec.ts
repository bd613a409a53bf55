/** Runs the specs of the cache with Keyv 5 and cache-manager 7. The checkout has their successors. */
import { IS_KEYV_6 } from '../../support/keyv.js';

jest.mock('keyv', () => jest.requireActual('keyv-5'));
jest.mock('cache-manager', () => jest.requireActual('cache-manager-7'));

it('has Keyv 5', () => {
  expect(IS_KEYV_6).toBe(false);
});

describe.each(['cache', 'cache-values', 'cache-deletes', 'cache-loader'])('%s', (name) => {
  jest.requireActual(`../../backends/${name}.spec.ts`);
});
