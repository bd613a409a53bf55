import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hostsFile } from './hosts-file.js';
import { IS_POSIX } from '../../support/platform.fixture.js';

describe('hostsFile', () => {
  let folder: string;
  let path: string;
  const read = async () => hostsFile({ path }).create({}).discover(AbortSignal.timeout(5_000));

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'hosts-'));
    path = join(folder, 'nodes');
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it.each([
    ['lines', '# shop\n10.0.0.1:1\n\n[fd00::2]:3 # new\r\nHost\n'],
    ['an IPv6 address in front', '[fd00::2]:3, 10.0.0.1:1, host'],
    ['a JSON array', '["10.0.0.1:1", "[fd00::2]:3", "host"]'],
    [
      'targets for Prometheus',
      '[{ "targets": ["10.0.0.1:1", "host"], "labels": {} }, { "targets": ["[fd00::2]:3"] }]',
    ],
  ])('reads %s', async (_, text) => {
    writeFileSync(path, text);
    expect([...(await read())].sort()).toEqual(['10.0.0.1:1', '[fd00::2]:3', 'host:45893']);
  });

  it('reads a file of 1 MiB, and refuses a larger one', async () => {
    writeFileSync(path, 'host:1'.padEnd(2 ** 20));
    expect(await read()).toEqual(['host:1']);
    writeFileSync(path, 'host:1'.padEnd(2 ** 20 + 1));
    await expect(read()).rejects.toThrow(/nodes is larger than 1 MiB/);
  });

  it('finds no nodes if the JSON array is empty', async () => {
    writeFileSync(path, ' [ ]\n');
    expect(await read()).toEqual([]);
  });

  it.each([
    ['', /nodes lists no address/],
    ['# nothing yet\n', /nodes lists no address/],
    ['[', /nodes is not valid JSON/],
    ['["10.0.0.1:1", "10.0', /nodes is not valid JSON/],
    ['10.0.0.1:1\n10.0.0.2:', /nodes contains "10.0.0.2:", which is not host:port/],
    ['[{ "labels": {} }]', /nodes contains undefined/],
    ['["host:1", 7]', /nodes contains 7/],
  ])('rejects an incomplete or invalid file: %j (D3)', async (text, problem) => {
    writeFileSync(path, text);
    await expect(read()).rejects.toThrow(problem);
  });

  if (!IS_POSIX) return;

  it('rejects while the file is missing, and follows the links of a ConfigMap (D3)', async () => {
    // Kubernetes writes a new folder, and then replaces the link to it.
    path = join(folder, 'nodes');
    symlinkSync(join('..data', 'nodes'), path);
    await expect(read()).rejects.toThrow(/ENOENT/);
    for (const version of ['1', '2']) {
      mkdirSync(join(folder, version));
      writeFileSync(join(folder, version, 'nodes'), `10.0.0.${version}:1`);
      symlinkSync(version, join(folder, '..data_tmp'));
      renameSync(join(folder, '..data_tmp'), join(folder, '..data'));
      expect(await read()).toEqual([`10.0.0.${version}:1`]);
    }
  });
});
