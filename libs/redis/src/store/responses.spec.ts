import { changesIn, entriesIn, entryFrom, revisionFrom, textsIn } from './responses.js';

const parts = (...texts: readonly string[]) => texts.map((text) => Buffer.from(text));

describe('responses of Redis', () => {
  it('contain entries and changes', () => {
    expect([...entriesIn(parts('cursor', '', '7', 'a', '5 x y'), 1)]).toEqual([
      { key: 'a', bytes: Buffer.from('x y'), revision: 5 },
    ]);
    expect(changesIn(parts('a', '5', '5 ', 'b', '6', ''), 0)).toEqual([
      { key: 'a', bytes: Buffer.from(''), revision: 5 },
      { key: 'b', bytes: null, revision: 6 },
    ]);
  });

  it.each(['', '5', ' x', 'x y', '-5 x', `${'9'.repeat(16)} x`, `${'1'.repeat(17)} x`])(
    'contain an entry without bytes if another program wrote the value: %j',
    (value) =>
      expect(entryFrom('a', Buffer.from(value))).toEqual({ key: 'a', bytes: Buffer.of(), revision: 1 }),
  );

  it('are refused if they are not valid', () => {
    for (const response of [undefined, 1, 'text', ['text'], [null]])
      expect(() => textsIn(response)).toThrow('Redis sent an invalid response');
    for (const revision of [undefined, '', 'x', '-1', '1.5', '9'.repeat(16)])
      expect(() => revisionFrom(revision)).toThrow('Redis sent an invalid revision');
  });
});
