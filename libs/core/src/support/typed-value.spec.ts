import { namesMonths, numberOf } from './typed-value.js';

it.each([
  ['1h30m', 5_400],
  ['1H30M', 5_400],
  ['"1h 30min"', 5_400],
  ['1 hour and 30 minutes', 5_400],
  ['1 day, 2 hours', 93_600],
  ['1h0m0s', 3_600],
  ['1m1.1s', 61.1],
  ['1s500ms', 1.5],
  ['PT15M', 900],
  ['pt0s', 0],
  ['P2W', 1_209_600],
  ['P1DT1H1M1S', 90_061],
  ['PT1.500S', 1.5],
  ['PT0,5H', 1_800],
  ['P0Y0M1DT0H5M', 86_700],
])('reads %s as %d seconds, and as nothing but a time', (text, seconds) => {
  expect([numberOf(text, 'seconds'), numberOf(text, 'milliseconds')]).toEqual([seconds, seconds * 1_000]);
  expect([numberOf(text), numberOf(text, 'bytes'), namesMonths(text)]).toEqual([undefined, undefined, false]);
});

it.each([
  '1h30',
  '1:30',
  '1M2d',
  '1h1h',
  '1h-30m',
  '-1h30m',
  '1m1.500s',
  '1h1,5m',
  '1h30x',
  'P',
  'PT',
  'P1DT',
  'P1H',
  'PT1D',
  'PT1S1M',
])('refuses %s', (text) => {
  expect(numberOf(text, 'milliseconds')).toBeUndefined();
});

it.each(['P1M', 'P1Y', 'P1M2DT5M', '1y6m', '1 month 2 days'])(
  'refuses %s, which has no fixed length',
  (text) => {
    expect([numberOf(text, 'milliseconds'), namesMonths(text)]).toEqual([undefined, true]);
  },
);
