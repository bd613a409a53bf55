import { Once } from './once.js';

it('lets a warning come once, and again after its cause has ended', () => {
  const once = new Once();
  expect([once.reset(), once.hasCome()]).toEqual([false, false]);
  expect([once.isFirst(), once.isFirst(), once.hasCome()]).toEqual([true, false, true]);
  expect([once.reset(), once.isFirst(), once.isFirst()]).toEqual([true, true, false]);
});

it('lets it come once for each subject, up to the limit', () => {
  const once = new Once<string>(2);
  expect(['a', 'a', 'b', 'c', 'b'].filter((subject) => once.isFirst(subject))).toEqual(['a', 'b']);
  expect(once.hasCome('c')).toBe(false);
});
