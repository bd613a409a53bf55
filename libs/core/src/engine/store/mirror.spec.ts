import { StoreValue } from '../../codecs/store-value.js';
import type { ApplicationChange } from '../../backend/store-provider.js';
import { decodeRecord, encodeRecord } from '../../codecs/entry-record.js';
import { Mirror } from './mirror.js';

const record = (value: unknown, node = 'other', expiresAt = 0) =>
  encodeRecord({ value: StoreValue.of(value, 1_000), node, expiresAt });

function mirror() {
  const changes: string[] = [];
  const report = (change: ApplicationChange) =>
    void changes.push(
      change.type === 'written'
        ? `${change.key}=${String(change.value.copy())}`
        : `${change.key} ${change.expired ? 'expired' : 'deleted'}`,
    );
  return { changes, mirror: new Mirror('self', 'redis', report, () => void changes.push('unreadable')) };
}

describe('the record of an entry', () => {
  it('contains value, writer and expiry', () => {
    expect(decodeRecord(record('ä\n\0', 'n ö', 5), 1)).toMatchObject({ node: 'n ö', expiresAt: 5 });
    expect(decodeRecord(record('ä\n\0'), 1)?.value.copy()).toBe('ä\n\0');
  });

  it.each(['', 'text', '\n', '[]\n', '{}\nn', '["a",-1]\nn', '["a",0]\nrubbish'])(
    'is refused if no node wrote it: %j',
    (text) => expect(decodeRecord(Buffer.from(text), 1)).toBeUndefined(),
  );
});

it('refuses a record whose writer has a name of 2,000 characters (W5)', () => {
  expect(decodeRecord(Buffer.from(`["${'a'.repeat(2_000)}",0]\nn`), 1)).toBeUndefined();
});

describe('the copy of the entries', () => {
  it('reports what changed while this node was disconnected, once (S6)', () => {
    const { changes, mirror: copy } = mirror();
    for (const [key, revision] of [
      ['a', 1],
      ['b', 2],
      ['c', 3],
    ] as const)
      copy.change({ key, bytes: record(revision), revision }, 0);
    changes.length = 0;
    const entry = (value: number) => ({
      value: StoreValue.of(value, 10),
      node: 'other',
      expiresAt: 0,
      revision: value,
    });
    Array.from(
      copy.replace(
        new Map([
          ['b', entry(2)],
          ['c', entry(5)],
          ['d', entry(4)],
        ]),
        5,
        0,
      ),
    );
    expect(changes).toEqual(['a deleted', 'c=5', 'd=4']);
    expect(copy.revision).toBe(5);
  });

  it('ignores a change that the list already contained, and takes another value with the same revision', () => {
    const { changes, mirror: copy } = mirror();
    const entry = (value: string) => ({
      value: StoreValue.of(value, 10),
      node: 'other',
      expiresAt: 0,
      revision: 7,
    });
    Array.from(copy.replace(new Map([['a', entry('new')]]), 5, 0));
    copy.change({ key: 'a', bytes: record('old'), revision: 6 }, 0);
    copy.change({ key: 'a', bytes: record('new'), revision: 7 }, 0);
    expect(changes).toEqual(['a=new']);
    Array.from(copy.replace(new Map([['a', entry('restored')]]), 7, 0));
    expect(changes).toEqual(['a=new', 'a=restored']);
  });

  it('keeps and reports an entry whose new bytes no node wrote', () => {
    const { changes, mirror: copy } = mirror();
    copy.change({ key: 'a', bytes: record(1), revision: 1 }, 0);
    copy.change({ key: 'a', bytes: Buffer.from('by hand'), revision: 2 }, 0);
    expect([changes, copy.size]).toEqual([['a=1', 'unreadable'], 1]);
  });

  it('lets the writer of an expired entry delete it first, and reports it once (S5)', () => {
    const { changes, mirror: copy } = mirror();
    copy.change({ key: 'own', bytes: record(1, 'self', 100), revision: 1 }, 0);
    copy.change({ key: 'other', bytes: record(2, 'other', 100), revision: 2 }, 0);
    expect(copy.expire(99)).toEqual([]);
    expect(copy.expire(100)).toEqual([['own', 1]]);
    copy.change({ key: 'own', bytes: null, revision: 3 }, 101);
    expect(copy.expire(10_099)).toEqual([]);
    expect(copy.expire(10_100)).toEqual([['other', 2]]);
    copy.deleted('other');
    expect(copy.expire(20_000)).toEqual([]);
    expect(changes).toEqual(['own=1', 'other=2', 'own expired', 'other expired']);
  });
});
