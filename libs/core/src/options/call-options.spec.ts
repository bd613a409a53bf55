import { choiceOption, flagOption, readMs } from './call-options.js';

it.each<[string, () => unknown]>([
  ["allowHalt is the text 'nope'; it must be true or false", () => flagOption('allowHalt', 'nope', false)],
  ["ack is the text 'most'; it must be local or all", () => choiceOption('ack', 'most', ['local', 'all'])],
  [
    "ttl is the text '1M'; it must be a fixed time, such as 1m for a minute or 30d",
    () => readMs('ttl', '1M'),
  ],
])('refuses with: %s', (message, read) => {
  expect(read).toThrow(message);
});

it('reads values as people type them', () => {
  expect([
    flagOption('a', ' No ', true),
    flagOption('a', '', true),
    readMs('a', '1m'),
    readMs('a', 'PT1M'),
  ]).toEqual([false, true, 60_000, 60_000]);
});
