/** Real files through the thread of a disk, without a cluster. */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { Disk, DiskBatch, DiskDone, DiskLoad } from '@nest-cluster/core/internal';
import { disk } from '@nest-cluster/disk';
import { harm } from '../../support/harm.js';
import { until } from '../../support/until.js';

let directory: string;
const opened: Disk[] = [];
const at = (name: string): string => join(directory, name);

beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'nest-cluster-disk-'))));
afterEach(async () => {
  await Promise.allSettled(opened.splice(0).map((each) => call(each, 'close')));
  rmSync(directory, { recursive: true });
});

function open(cluster = 'shop', path = directory, nodes = 4): Disk {
  const made = disk({ directory: path }).openDisk({ cluster, nodes, threadEnv: {} });
  opened.push(made);
  return made;
}

const ended = (begin: (done: DiskDone) => void) =>
  new Promise<void>((resolve, reject) => begin((error) => (error ? reject(error) : resolve())));
const call = (own: Disk, name: 'close' | 'beginFile' | 'completeFile' | 'moveAside') =>
  ended((done) => own[name](done));
const commit = (own: Disk, ...batches: DiskBatch[]) => ended((done) => own.commit(batches, done));
const put = (key: string, text?: string, table: DiskBatch['table'] = 'store'): DiskBatch => ({
  table,
  rows: [[key, text === undefined ? text : Buffer.from(text)]],
});

/** The sorted rows, or why there are none. */
async function load(own: Disk): Promise<string> {
  const result = await new Promise<DiskLoad>((resolve) => own.load(resolve));
  if (result.type !== 'loaded')
    return `${result.type}: ${result.type === 'damaged' ? result.reason : result.error.message}`;
  return Object.entries(result.rows)
    .flatMap(([table, rows]) =>
      Array.from(rows, ([key, bytes]) => `${table}/${key}=${Buffer.from(bytes).toString()}`),
    )
    .sort()
    .join();
}

async function filled(): Promise<Disk> {
  const own = open();
  expect(await load(own)).toBe('');
  await commit(own, put('a', '1'));
  return own;
}

function execute(sql: string): void {
  const script = `const { DatabaseSync } = require('node:sqlite');
    const database = new DatabaseSync(process.argv[1]); database.exec(process.argv[2]); database.close();`;
  execFileSync(process.execPath, ['--no-warnings', '-e', script, at('0/data-1.db'), sql]);
}

it('applies changes in order, keeps tables apart, and takes any key and size', async () => {
  const own = await filled();
  const large = 'x'.repeat(3_000_000);
  await commit(
    own,
    put('a', '2', 'registers'),
    put('', '', 'voters'),
    put('\0ż😀', '\0'),
    put('b', '1'),
    put('c', large),
  );
  await commit(own, put('b'), put('never'), put('a', '3'), { ...put('z', '4', 'registers'), clear: true });
  await call(own, 'close');
  expect(await load(open())).toBe(`registers/z=4,store/\0ż😀=\0,store/a=3,store/c=${large},voters/=`);
});

it('returns the rows of the store bucket by bucket, with bytes that are no text', async () => {
  const own = await filled();
  const rows = Array.from({ length: 256 }, (_, byte) => [`${byte}`, Buffer.of(byte, 0, 255 - byte)] as const);
  await commit(own, { table: 'store', clear: true, rows });
  await call(own, 'close');
  const bucketOf = (key: string): number => 2 * (Number(key) % 7);
  const result = await new Promise<DiskLoad>((resolve) => open().load(resolve, bucketOf));
  const loaded = result.type === 'loaded' ? result.rows.store : [];
  expect(Array.from(loaded, ([key, bytes]) => [key, Buffer.from(bytes)])).toEqual(
    rows.sort(([one], [other]) => bucketOf(one) - bucketOf(other)),
  );
});

it('lets only the owner read its files', async () => {
  await filled();
  const modes = ['', ...readdirSync(at('0'))].map((name) => statSync(at(`0/${name}`)).mode & 0o777);
  expect(modes).toEqual([0o700, 0o600, 0o600, 0o600, 0o600, 0o600]);
});

it('R5: a new file counts only when it is complete', async () => {
  const own = await filled();
  for (const isComplete of [false, true]) {
    await call(own, 'beginFile');
    await commit(own, put('b', '2'));
    if (isComplete) await call(own, 'completeFile');
    await commit(own, put('c', '3'));
    expect(await load(own)).toBe(isComplete ? 'store/b=2,store/c=3' : 'store/a=1');
  }
  expect(readdirSync(at('0')).filter((name) => !name.startsWith('data-2'))).toEqual(['lock', 'owner']);
});

it('R5: does not acknowledge a commit to a deleted file', async () => {
  const own = await filled();
  rmSync(at('0/data-1.db'));
  await expect(commit(own, put('b', '2'))).rejects.toThrow('ENOENT');
});

it.each(['', '0', '0/lock'])('R5: writes a new file after "%s" was deleted under it', async (name) => {
  const own = await filled();
  rmSync(at(name), { recursive: true });
  await expect(commit(own, put('b', '2'))).rejects.toThrow('deleted');
  await call(own, 'beginFile');
  await commit(own, put('c', '3'));
  await call(own, 'completeFile');
  await call(own, 'close');
  expect(readdirSync(directory)).toEqual(['0', 'shop.cluster']);
  expect(await load(open())).toBe('store/c=3');
});

it('R6: leaves its deleted subdirectory to the process that has taken it since', async () => {
  const own = await filled();
  rmSync(at('0'), { recursive: true });
  const other = await filled();
  await expect(commit(own, put('b', '2'))).rejects.toThrow('deleted');
  await call(own, 'beginFile');
  await commit(other, put('b', '3'));
  expect([own.location, other.location, await load(other)]).toEqual([
    at('1'),
    at('0'),
    'store/a=1,store/b=3',
  ]);
});

it.each(['on this host', 'in another container'])(
  'R6: keeps a process %s out after it has read its own files',
  async (where) => {
    await filled();
    for (const name of readdirSync(at('0'))) readFileSync(at(`0/${name}`));
    if (where === 'in another container')
      writeFileSync(at('0/owner'), readFileSync(at('0/owner'), 'latin1').replace(/ \S*/, ' elsewhere'));
    const script = `const own = require('@nest-cluster/disk').disk({ directory: process.argv[1] }).openDisk({ cluster: 'shop', nodes: 4, threadEnv: {} });
    own.load(() => own.close(() => process.stdout.write(own.location)));`;
    expect(execFileSync(process.execPath, ['-e', script, directory], { encoding: 'utf8' })).toBe(at('1'));
  },
);

it('R6: takes the subdirectory of a process that has crashed in another container', async () => {
  const own = await filled();
  const owner = readFileSync(at('0/owner'), 'latin1');
  await call(own, 'close');
  writeFileSync(at('0/owner'), owner.replace(/ \S*/, ' elsewhere'));
  expect(await load(open())).toBe('store/a=1');
});

it('R6: takes a further subdirectory in an update that starts the new process first', async () => {
  await Promise.all([filled(), filled()]);
  const next = open('shop', directory, 2);
  expect([await load(next), next.location]).toEqual(['', at('2')]);
});

it('leaves the other files and folders of a volume alone', async () => {
  for (const name of ['2025', '2026', '0']) mkdirSync(at(name));
  for (const name of ['2025/photo', '0/photo', '1', '._shop.cluster', 'notes.cluster'])
    writeFileSync(at(name), 'x');
  const own = open('shop', directory, 1);
  expect([await load(own), own.location]).toEqual(['', at('2')]);
});

it('R6: disks that open at once take the first subdirectories, one each', async () => {
  const all = [open(), open(), open(), open()];
  expect(await Promise.all(all.map(load))).toEqual(['', '', '', '']);
  expect(all.map(({ location }) => location).sort()).toEqual(['0', '1', '2', '3'].map(at));
});

it('R6: takes the subdirectory that a ready node used last', async () => {
  const [former, next] = [await filled(), await filled()];
  const unready = await filled();
  for (const isReady of [true, false]) unready.announceReady?.(isReady);
  await commit(unready);
  former.announceReady?.(true);
  await call(former, 'close');
  next.announceReady?.(true);
  await commit(next, put('a', '2'));
  await call(next, 'close');
  await commit(unready, put('a', '3'));
  await call(unready, 'close');
  expect(await load(open())).toBe('store/a=2');
});

it.each([
  [false, 'free', 'store/a=2'],
  [true, 'none', 'store/a=1'],
])(
  'R6: only a node that is not ready takes the data of one that ends; ready: %s',
  async (isReady, later, rows) => {
    const [former, next] = [await filled(), await filled()];
    const asked = () => new Promise((resolve) => next.laterData?.(resolve));
    expect(await asked()).toBe('none');
    former.announceReady?.(true);
    await commit(former, put('a', '2'));
    expect(await asked()).toBe('held');
    if (isReady) next.announceReady?.(true);
    await call(former, 'close');
    expect([await asked(), await load(next), await asked()]).toEqual([later, rows, 'none']);
  },
);

it('R6: a process that has shut down ranks below its replacement, however soon that ends', async () => {
  const [next, former] = [await filled(), await filled()];
  for (const own of [next, former]) {
    own.announceReady?.(true);
    await commit(own);
  }
  former.announceClose?.();
  await commit(former);
  await until('its last use is past', () => Date.now() > Number(readFileSync(at('1/used'), 'latin1')));
  await commit(next, put('a', '2'));
  await call(next, 'close');
  await call(former, 'close');
  expect(await load(open())).toBe('store/a=2');
});

it("refuses another cluster's directory while it runs, and its files, and keeps them", async () => {
  const own = await filled();
  const stranger = open('blog');
  expect(await load(stranger)).toMatch(/^refused: .*cluster "shop".*CLUSTER_NAME=shop/);
  await call(own, 'close');
  rmSync(at('shop.cluster'));
  expect(await load(stranger)).toMatch(/^refused: .*cluster "shop"/);
  await call(stranger, 'close');
  expect(await load(open())).toBe('store/a=1');
});

it.each([
  ['is the only node', 1],
  ['shuts down', 3],
])('R6: waits for the files of a process that %s', async (_, nodes) => {
  const former = await filled();
  if (nodes > 1) former.announceClose?.();
  await commit(former, put('a', '2'));
  const loading = load(open('shop', directory, nodes));
  // Other threads start and load meanwhile.
  for (const name of ['one', 'two']) await load(open('shop', at(name)));
  await call(former, 'close');
  expect(await loading).toBe('store/a=2');
});

it('refuses the subdirectory of a process', async () => {
  await filled();
  expect(await load(open('shop', at('0')))).toContain(`set the directory to ${directory}`);
});

it('refuses a newer format', async () => {
  await call(await filled(), 'close');
  const json = '{"format":2}';
  execute(`UPDATE head SET json = '${json}', checksum = ${crc32(json)}; ALTER TABLE rows RENAME TO others`);
  expect(await load(open())).toMatch(/^refused: a newer release wrote it in format 2/);
  execute('SELECT * FROM others');
});

it('refuses a path that is a file, and a missing path', async () => {
  writeFileSync(at('file'), '');
  expect(await load(open('shop', at('file')))).toMatch(/^refused: .*must be a directory/);
  expect(() => disk({ directory: '' })).toThrow('needs the path');
});

it.each([
  ['a missing row', 'DELETE FROM rows'],
  ['a changed row', "UPDATE rows SET bytes = x'32'"],
  ['a valid row of another state', `UPDATE rows SET bytes = x'32', checksum = ${crc32('\x01a2', 2)}`],
])('R4: finds %s, and moves the file aside', async (_, sql) => {
  await call(await filled(), 'close');
  execute(sql);
  const own = open();
  expect(await load(own)).toMatch(/^damaged/);
  await call(own, 'moveAside');
  expect(await load(own)).toBe('');
  expect(own).toMatchObject({ hasDamagedFiles: true });
  expect(readdirSync(at('0'), { recursive: true })).toContainEqual(
    expect.stringMatching(/^damaged-.*data-1\.db$/),
  );
});

it.each([
  ['data-1.db', 'the last state', true],
  ['data-1.db-wal', 'the last state', true],
  ['data-1.db-wal', 'a complete earlier state if a power failure also took the count', false],
])('R4: %s, cut or changed at 200 offsets, is damaged or has %s', async (name, _, hasCount) => {
  const own = await filled();
  const rows = new Map([['a', '1']]);
  const states: string[] = [];
  for (let step = 0; step < 30; step++) {
    const batches = Array.from({ length: 20 }, (__, index) => {
      const key = `key-${(step * 17 + index * 7) % 300}`;
      if (index % 9 === 8) rows.delete(key);
      else rows.set(key, `${step}.`.repeat(index === 0 ? 2_000 : 30));
      return put(key, rows.get(key));
    });
    await commit(own, ...batches);
    states.push(
      Array.from(rows, ([key, text]) => `store/${key}=${text}`)
        .sort()
        .join(),
    );
    // This moves the log into the database.
    if (step === 24) await load(own);
  }
  cpSync(at('0'), at('crashed'), { recursive: true, filter: (path) => !path.endsWith('lock') });
  const seen = new Set<string>();
  for (let step = 0; step < 200; step++) {
    // This closes the file.
    await call(own, 'beginFile');
    cpSync(at('crashed'), at('0'), { recursive: true });
    if (!hasCount) rmSync(at('0/data-1.db-count'));
    harm(at(`0/${name}`), step, 200);
    const state = await load(own);
    seen.add(
      state === states.at(-1)
        ? 'last'
        : states.includes(state)
          ? 'earlier'
          : state.replace(/^(damaged).*/s, '$1'),
    );
  }
  seen.delete('last');
  expect([...seen]).toEqual([hasCount ? 'damaged' : 'earlier']);
});
