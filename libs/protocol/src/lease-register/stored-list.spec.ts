import type { Incarnation, NodeName } from '../node.js';
import { listFromText, StoredList } from './stored-list.js';

const incarnation = 'a'.repeat(32) as Incarnation;
const TEXT = `[7,"${incarnation}",10000,[["shop-1","${incarnation}"]]]`;

describe('the list of voters in a lease (V7)', () => {
  it('keeps its stored text', () => {
    const list = {
      version: 7,
      author: incarnation,
      lockMs: 10_000,
      voters: [{ name: 'shop-1' as NodeName, incarnation }],
    };
    const stored = new StoredList();
    stored.want(list);
    expect(stored.write('renew', null, true)).toBe(TEXT);
    expect(listFromText(TEXT)).toEqual(list);
  });

  it.each([
    ['it is cut off', TEXT.slice(0, -1)],
    ['a name is too long', TEXT.replace('shop-1', 'ü'.repeat(128))],
    ['a name has a line break', TEXT.replace('shop-1', '\\n')],
    ['a time is negative', TEXT.replace('10000', '-1')],
  ])('counts as absent if %s', (_, text) => {
    expect(listFromText(text)).toBeUndefined();
  });
});
