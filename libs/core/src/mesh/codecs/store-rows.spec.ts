// Disks have these rows. If a test fails, restore the format, or the hash that the digest uses.
import { createReplica, STORE_DEFAULTS, type NodeInfo } from '@nest-cluster/protocol';
import type { DiskRow } from '../../backend/disk.js';
import { decodeStoreRows, encodeStoreRows } from './store-rows.js';

const replica = (name: string) => ({ name, incarnation: name.repeat(32), generation: 0 });

const CLOCK = Object.entries({
  'origin:0': { type: 'alias', number: 0, counter: 3, into: 1, offset: 10, rest: 2 },
  'origin:1': { type: 'origin', number: 1, replica: replica('a'), counter: 300 },
  'origin:2': { type: 'origin', number: 2, replica: replica('b'), counter: 4 },
  'ahead:402': { type: 'ahead', bucket: 402, pairs: [2, 9] },
  plan: { type: 'plan', after: 7, id: 8, origins: [{ replica: replica('a'), counter: 300 }] },
  side: {
    type: 'side',
    isWhole: true,
    epoch: { id: 7, next: 8, oldest: 1, youngest: 2, retired: 2 },
    recovery: { mode: 'manual', time: 5 },
    marks: [{ name: 'a', count: 6, stable: 6, votes: true }],
  },
  seal: { type: 'seal', digest: 4303362969138626, records: 6 },
}).map(([key, record]): DiskRow => [key, Buffer.from(JSON.stringify(record))]);

const STORE = Object.entries({
  größe: '01ac0201e807026902',
  conflict: '000403000174000202000166',
  ahead: '02090400016e',
}).map(([key, hex]): DiskRow => [key, Buffer.from(hex, 'hex')]);

describe('the rows of the store', () => {
  it('load with each kind of record', () => {
    const self = replica('c') as unknown as NodeInfo;
    const machine = createReplica({ self, options: STORE_DEFAULTS, random: () => 0, isCounted: true });
    machine.step({ type: 'load', stored: decodeStoreRows(CLOCK, STORE) }, { mono: 0, wall: 10 });
    machine.check();
    expect(machine.lookup('größe')).toMatchObject({
      value: 'i\x02',
      counter: 300,
      expiresAt: 1_000,
      writer: replica('a'),
    });
    expect(machine.lookup('conflict')).toMatchObject({
      value: 't',
      writer: replica('b'),
      siblings: [{ counter: 4 }, { counter: 12, value: 'f' }],
    });
    expect(machine.status()).toMatchObject({ size: 3, recovery: 'manual' });
  });

  it('are written as they were read', () => {
    const { records, entries } = decodeStoreRows(CLOCK, STORE);
    const batches = encodeStoreRows({ clear: false, isWhole: true, records, entries: [...entries] });
    expect(batches.map(({ rows }) => rows)).toEqual([STORE, CLOCK]);
  });

  it.each(['', 'null', '{"type":"later"}'])('are refused in the unknown form %j', (text) => {
    const rows: DiskRow[] = [['k', Buffer.from(text)]];
    expect(() => decodeStoreRows(rows, [])).toThrow('"k" on the disk has an unknown format');
    expect(() => [...decodeStoreRows([], rows).entries]).toThrow('unknown format');
  });
});
