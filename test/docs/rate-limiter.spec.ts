import { fakeRateLimiter } from '@nest-cluster/testing';
import { Quotes } from './rate-limiter-example.js';

afterEach(() => jest.restoreAllMocks());

it.each([
  ['7', 7_000],
  ['Thu, 01 Jan 1970 00:01:00 GMT', 60_000],
  ['', 5_000],
])('the example pauses after Retry-After: %s for %d ms', async (after, ms) => {
  jest.spyOn(Date, 'now').mockReturnValue(0);
  jest
    .spyOn(globalThis, 'fetch')
    .mockResolvedValue(new Response(null, { status: 429, headers: { 'Retry-After': after } }));
  const limiter = fakeRateLimiter();
  await limiter.bind(new Quotes(limiter)).fetchQuote('http://127.0.0.1');
  expect(limiter.pauses).toEqual([{ key: 'quotes', ms }]);
});
