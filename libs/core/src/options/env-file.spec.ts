import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unreadEnvFile } from './env-file.js';

const folder = mkdtempSync(join(tmpdir(), 'env-file-'));
const path = join(folder, '.env');
const TEXT = 'CLUSTER_SECRET=abc\r\n# CLUSTER_PORT=1\r\nCLUSTER_SIZE=3\r\n';
afterAll(() => rmSync(folder, { recursive: true }));

it.each([
  ['with a mark', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['big-endian', Buffer.from(TEXT, 'utf16le').swap16()],
  ['appended to UTF-8', Buffer.concat([Buffer.from('PORT=1\n'), Buffer.from(TEXT, 'utf16le')])],
])('names the variables of a file in UTF-16 that are not set: %s', (_form, bytes) => {
  writeFileSync(path, bytes);
  expect(unreadEnvFile({ CLUSTER_SIZE: '3' }, path)).toEqual([
    `${path} is in UTF-16, so CLUSTER_SECRET had no effect: save it as UTF-8`,
  ]);
});

it('says nothing about UTF-8, a folder or a missing file', () => {
  writeFileSync(path, TEXT);
  expect([path, folder, join(folder, 'none')].flatMap((each) => unreadEnvFile({}, each))).toEqual([]);
});
