/** Clusters have stored these bytes. A change needs a new format, and both must stay readable. */
import { StoreValue } from './store-value.js';
import { encodeRecord, entryOf } from './entry-record.js';

const VALUE = {
  text: 'ä\n😀',
  list: [1, -0.5, 2 ** 40, null, true, false, 2n ** 70n],
  date: new Date(5),
  map: new Map([['a', new Set([1])]]),
  bytes: new Uint8Array([0, 255]),
};
const ENCODED =
  '6f057304746578747704e4000a003dd800de73046c6973746107690264000000000000e0bf698080808080406e7466621234303030303030303030303030303030303073046461746544000000000000144073036d61706d017301616501690273056279746573790200ff';
const FIELDS = { node: 'ä@shop', expiresAt: 1_800_000_000_000 };

const stored = (header: string): Buffer =>
  Buffer.concat([Buffer.from(`${header}\n`), Buffer.from(ENCODED, 'hex')]);

describe('format 1 of an entry', () => {
  it('is written', () => {
    expect(encodeRecord({ ...FIELDS, value: StoreValue.of(VALUE, 1_000) })).toEqual(
      stored('["ä@shop",1800000000000,1]'),
    );
  });

  it.each(['["ä@shop",1800000000000,1]', '["ä@shop",1800000000000]'])('is read: %s', (header) => {
    const entry = entryOf({ key: 'a', bytes: stored(header), revision: 7 });
    expect({ ...entry, value: entry.value.copy() }).toEqual({ ...FIELDS, value: VALUE, revision: 7 });
  });

  it.each(['["a",5,2]', '["a",5,"1"]', '["a",5,null]', '{"format":2}', ''])(
    'is the only one that is read, not %j',
    (header) => {
      const { value, expiresAt } = entryOf({ key: 'a', bytes: stored(header), revision: 7 });
      expect(() => value.copy()).toThrow('the entry "a" is not in format 1');
      expect(expiresAt).toBe(0);
    },
  );
});
