import { describeEvent } from './event-text.js';

it.each([
  [3, '3 messages of prices from a were lost'],
  [0, 'a has begun to send its events to a new node'],
])('speaks of a loss only if messages are missing: %d', (missed, text) => {
  const event = { type: 'messagesMissed', node: 'a', topic: 'prices', missed, at: 0 };
  expect(describeEvent(event as never)).toBe(text);
});
