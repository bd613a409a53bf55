import type { DiskRow } from '../../backend/disk.js';
import { batchesOf, storedIn } from './register-rows.js';

const HEAD =
  '{"format":1,"directory":"0123456789ab","tokenLimit":1007,"isSpare":false,"voters":3,"position":{"term":7,"version":7002},' +
  '"lineage":{"id":"b","founding":3,"generation":1,"earlier":[{"id":"a","until":3009,"isMerged":true}]}}';
const ENTRY =
  '{"revision":7001,"ttlMs":500,"writer":"shop","time":9,"movedTime":8,"writtenAt":6}\ns\u0002\n\u00ff';

const row = (key: string, text: string): DiskRow => [key, Buffer.from(text, 'latin1')];

it('reads and writes the rows of format 1', () => {
  const [voters, entries] = [[row('head', HEAD)], [row('store:k', ENTRY)]];
  const { head, registers } = storedIn(voters, entries);
  const register = {
    value: 's\u0002\n\u00ff',
    revision: 7001,
    ttlMs: 500,
    writer: 'shop',
    time: 9,
    movedTime: 8,
  };
  expect(registers).toEqual([{ key: 'store:k', register, writtenAt: 6 }]);
  expect(head && batchesOf({ head, registers }).map(({ rows }) => rows)).toEqual([voters, entries]);
});

it('refuses a later format', () => {
  expect(() => storedIn([row('head', '{"format":2}')], [])).toThrow('update nest-cluster');
});
