/** Export and import (R8). */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { ClusterKeyv } from '@nest-cluster/cache';
import {
  ClusterCron,
  ClusterCrons,
  OnClusterSchedule,
  type ClusterOptions,
  type ClusterTick,
} from '@nest-cluster/core';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import { ClusterTestingModule, type ClusterTestingOptions, type TestNode } from '@nest-cluster/testing';
import type { Provider } from '@nestjs/common';
import { expectSample, SAMPLE_ITEMS, sourceOf, writeSample } from '../../support/backup-sample.js';
import { Keyv as Keyv5 } from 'keyv-5';

/** Each later release must read this file. Never change it. */
const FORMAT_1 = readFileSync(join(__dirname, 'export-format-1.jsonl'), 'utf8');
const REPLACE = { existing: 'replace' } as const;

let cluster: ClusterTestingModule;
let node: TestNode;

interface Setup extends Pick<ClusterTestingOptions, 'disks' | 'logger'> {
  readonly nodes?: readonly string[];
  readonly options?: ClusterOptions;
  readonly providers?: Provider[];
  readonly now?: number;
}

async function start({ nodes = ['a'], providers = [], ...rest }: Setup = {}): Promise<void> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    seed: 1,
    nodes,
    module: (own) => ({ imports: [own], providers }),
    ...rest,
  });
  node = cluster.node('a');
}

/** Exports, and replaces the cluster by an empty one. */
async function move(setup: Setup = {}, afterMs = 0, ownCopy = false): Promise<string> {
  const file = await text(node.store.export({ ownCopy }));
  await cluster.close();
  await start({ now: cluster.now + afterMs, ...setup });
  return file;
}

async function fill(count: number, value: unknown = 1): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, index) => node.store.set(`key:${index}`, value)));
}

async function expectRefusal(file: string | Buffer, code: string, words: string): Promise<void> {
  const { size } = node.store;
  await expect(node.store.import(sourceOf(file))).rejects.toMatchObject({
    code,
    message: expect.stringMatching(`^nothing was imported: .*${words}`),
  });
  expect(node.store.size).toBe(size);
}

function recordsOf(file: string): object[] {
  return file
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as object);
}

/** A file as version 0.1 wrote it. */
function releasedFile(entries: readonly object[]): string {
  const records = [
    { type: 'nest-cluster-export', format: 1 },
    ...entries.map((entry) => ({ type: 'entry', ...entry })),
  ];
  const lines = records.map((record) => `${JSON.stringify(record)}\n`).join('');
  return (
    lines +
    JSON.stringify({
      type: 'end',
      count: entries.length,
      sha256: createHash('sha256').update(lines).digest('hex'),
    })
  );
}

afterEach(() => cluster.close());

describe('entries', () => {
  it('keep their types, expiry and kind on all nodes', async () => {
    await start({ nodes: ['a', 'b', 'c'] });
    await writeSample(node, cluster.now);
    await node.store.set('mine', 1, { lifetime: 'node' });
    await node.store.set('short', 1, { ttl: 60_000, if: 'absent' });
    const file = await move({ nodes: ['a', 'b', 'c'] }, 3_600_000);
    expect(file).toMatch(/^[ -~\n]+$/);
    expect(await node.store.import(sourceOf(file))).toEqual({
      total: SAMPLE_ITEMS + 1,
      written: SAMPLE_ITEMS,
      kept: 0,
      expired: 1,
    });
    await cluster.advance(1_000);
    for (const each of cluster.nodes) await expectSample(each, cluster.now);
    expect([...node.store.keys()].filter((key) => node.store.internals.isConditional(key))).toEqual([
      'count',
    ]);
  });

  it('are kept or replaced, whichever kind they have now', async () => {
    await start();
    await node.store.set('count', 'plain');
    await node.store.update('json', () => 'conditional');
    expect(await node.store.import(sourceOf(FORMAT_1))).toMatchObject({ kept: 2 });
    expect([node.store.peek('count'), node.store.peek('json')]).toEqual(['plain', 'conditional']);
    expect(await node.store.import(sourceOf(FORMAT_1), REPLACE)).toMatchObject({ kept: 0 });
    await expectSample(node, cluster.now);
  });

  it('reach the disks, and no warning says that schedules are in memory', async () => {
    const warn = jest.fn();
    await start({ nodes: ['a', 'b', 'c'], disks: true, logger: { log: jest.fn(), warn, error: warn } });
    await cluster.finish(node.store.import(sourceOf(FORMAT_1)));
    await cluster.restart();
    await expectSample(node, cluster.now);
    await cluster.finish(node.get(ClusterCrons).schedule('mail', { name: 'bob', at: cluster.now }));
    expect(warn.mock.calls.join()).not.toContain('kept in memory');
  });

  it('can be saved without a quorum', async () => {
    await start({ nodes: ['a', 'b', 'c'] });
    await writeSample(node, cluster.now);
    cluster.split(['a'], ['b'], ['c']);
    await cluster.advance(20_000);
    const file = await move({}, 0, true);
    await node.store.import(sourceOf(file));
    await expectSample(node, cluster.now);
  });

  it('do not end in a complete file if the node stops', async () => {
    await start();
    await fill(2_000, 'x'.repeat(500));
    const chunks = node.store.export()[Symbol.asyncIterator]();
    await chunks.next();
    await node.stop();
    await expect(text(chunks)).rejects.toMatchObject({ code: 'CLUSTER_STOPPED' });
  });
});

describe('a file', () => {
  beforeEach(() => start());
  const windows = `\ufeff${FORMAT_1.replaceAll('\n', '\r\n')}\r\n`;

  it.each([
    ['format 1', FORMAT_1],
    ['no line ends', FORMAT_1.replaceAll('\n', '')],
    [
      'characters in place of escapes',
      recordsOf(FORMAT_1)
        .map((each) => JSON.stringify(each))
        .join('\n'),
    ],
    ['indented records in one array', JSON.stringify(recordsOf(FORMAT_1), null, 2)],
    ['no last line end', FORMAT_1.trimEnd()],
    ['a byte order mark and CRLF', windows],
    ['UTF-16', Buffer.from(windows, 'utf16le')],
    ['UTF-16, big-endian', Buffer.from(windows, 'utf16le').swap16()],
    ['gzip around UTF-16', gzipSync(Buffer.from(windows, 'utf16le'))],
  ])('is read byte by byte with %s', async (_, file) => {
    await node.store.import(() => Readable.from(Array.from(Buffer.from(file), (byte) => Buffer.of(byte))));
    await expectSample(node, cluster.now);
  });

  it.each([
    [
      'Windows-1252',
      Buffer.from(FORMAT_1.replace('"key":"', '"key":"caf\u00e9'), 'latin1'),
      'not valid UTF-8',
    ],
    ['UTF-16 without a mark', Buffer.from(FORMAT_1, 'utf16le'), 'a zero byte'],
  ])('is refused in %s, even if edits are accepted', async (_, file, cause) => {
    await expect(node.store.import(() => Readable.from([file]), { acceptEdits: true })).rejects.toMatchObject(
      {
        code: 'CLUSTER_IMPORT_INVALID',
        message: expect.stringContaining(cause),
      },
    );
    expect(node.store.size).toBe(0);
  });

  it('is refused if it is cut or changed at any offset', async () => {
    for (let at = 0; at < FORMAT_1.length - 1; at++) {
      const changed = Buffer.from(FORMAT_1);
      changed.writeUInt8(changed.readUInt8(at) ^ 1, at);
      await expectRefusal(changed, 'CLUSTER_IMPORT_INVALID', '');
      await expectRefusal(FORMAT_1.slice(0, at), 'CLUSTER_IMPORT_INVALID', '');
    }
  });

  it.each([
    ['update nest-cluster', FORMAT_1.replace('"format":1', '"format":2')],
    ['is no export.*401', '{"statusCode":401}'],
    ['is no export[^{]*$', '{"type":"entry","key":"session:id-of-ada"}'],
    ['goes on after its end', FORMAT_1 + FORMAT_1],
    ['unexpected end of file', gzipSync(FORMAT_1).subarray(0, -4)],
    ['line 1 has more than', `{"${'x'.repeat(30_000_000)}`],
    ['nested more deeply', `{"value":${'['.repeat(1_000_000)}`],
    ['in a row are blank', gzipSync(Buffer.alloc(10_000_000, '\n'))],
  ])('is refused with "%s"', (words, file) => expectRefusal(file, 'CLUSTER_IMPORT_INVALID', words));

  it.each([
    [{ maxValueBytes: 2_000 }, 'CLUSTER_VALUE_TOO_LARGE', '"large"'],
    [{ bytesMax: 2_000_000 }, 'CLUSTER_STORE_FULL', 'would need'],
  ])('is refused by a store with %j', async (store, code, words) => {
    await fill(2_000, 'x'.repeat(1_000));
    await node.store.update('large', () => 'x'.repeat(3_000));
    await expectRefusal(await move({ options: { store } }), code, words);
  });

  it('is refused if its conditional entries do not fit', async () => {
    for (let index = 0; index < 34; index++) await node.store.set(`key:${index}`, 'x'.repeat(1_000_000));
    await expectRefusal(
      await move({ options: { store: { conditional: ['key:'] } } }),
      'CLUSTER_STORE_FULL',
      'conditional entries',
    );
  });

  it('is written only as far as the second reading equals the first', async () => {
    await fill(300);
    await node.store.update('last', () => 'right');
    const file = await move();
    const readings = [file, file.replace('"value":1', '"value":2'), file, file.replace('right', 'wrong')];
    const source = () => Readable.from(readings.splice(0, 1));
    await expect(node.store.import(source)).rejects.toThrow(/after 0 of 301 items.*has changed/);
    await expect(node.store.import(source)).rejects.toThrow('second reading');
    expect([...node.store.entries()].filter(([, value]) => value !== 1)).toEqual([]);
  });

  it('is not reported as imported while only this node has its entries', async () => {
    await fill(3);
    const source = sourceOf(await move({ nodes: ['a', 'b', 'c'] }));
    cluster.split(['a'], ['b', 'c']);
    await cluster.advance(20_000);
    await expect(cluster.finish(node.store.import(source))).rejects.toThrow('after 0 of 3');
    expect(node.store.size).toBe(0);
    for (const index of [0, 1, 2]) await node.store.set(`key:${index}`, 1, { ack: 'local' });
    expect(node.store.size).toBe(3);
    await expect(cluster.finish(node.store.import(source))).rejects.toThrow('after 0 of 3');
  });

  it('can be imported again after an interruption', async () => {
    await fill(600);
    const source = sourceOf(await move({ nodes: ['a', 'b', 'c'], options: { store: { writesMax: 100 } } }));
    const first = node.store.import(source, {
      onProgress: ({ written }) => written > 0 && cluster.split(['a'], ['b', 'c']),
    });
    await expect(cluster.finish(first)).rejects.toMatchObject({
      code: 'CLUSTER_QUORUM_UNAVAILABLE',
      message: expect.stringContaining('after 256 of 600 items'),
    });
    cluster.heal();
    await cluster.settled();
    await cluster.finish(node.store.import(source));
    await cluster.eventually('all nodes have all keys', () =>
      cluster.nodes.every(({ store }) => store.size === 600),
    );
  });
});

describe('a restore', () => {
  beforeEach(() => start());
  const keys = (): string[] => [...node.store.keys()].sort();

  it('brings back no cache, session, rate limit or lock (R8)', async () => {
    await new ClusterKeyv(node.store, { prefix: 'prices/' }).set('new', 1);
    void [new ClusterKeyv(node.store), new ClusterThrottlerStorage(node.store, node.cluster)];
    await node.store.set('nestjs-lock:a', 'new owner', { if: 'absent' });
    const source = sourceOf(
      releasedFile([
        ...['cache:a', 'prices/a', 'throttler:a', 'nestjs-lock:a', 'caches'].map((key) => ({
          key,
          value: 1,
        })),
        { key: 'session:a', value: '{"cookie":{}}', expiresAt: cluster.now + 60_000 },
        { key: 'session:keynote', value: 'Room 1' },
      ]),
    );
    expect(await node.store.import(source, REPLACE)).toMatchObject({ total: 7, written: 2, skipped: 5 });
    expect(keys()).toEqual(['caches', 'nestjs-lock:a', 'prices/new', 'session:keynote']);
    expect(await node.store.import(source, { ...REPLACE, includeTransient: true })).toMatchObject({
      written: 6,
      skipped: 1,
    });
    expect(node.store.peek('nestjs-lock:a')).toBe('new owner');
    for (const [options, count] of [
      [{}, 2],
      [{ includeTransient: true }, 7],
      [{ prefix: 'cache:' }, 1],
    ] as const)
      expect(recordsOf(await text(node.store.export(options))).at(-1)).toMatchObject({ count });
  });

  it('knows a cache of Keyv 5 that has only a namespace, before its first use', async () => {
    const cache = new Keyv5({ store: new ClusterKeyv(node.store, { prefix: '' }), namespace: 'pages' });
    await node.store.import(
      sourceOf(releasedFile(['pages:a', 'kept'].map((key) => ({ key, value: '{"value":1}' })))),
    );
    expect([await cache.get('a'), keys()]).toEqual([undefined, ['kept']]);
  });

  it('can be limited to a prefix, and tried first', async () => {
    await node.store.set('numbers', 'changed');
    const options = { ...REPLACE, prefix: 'n' };
    const counts = { total: 2, written: 2, kept: 0, expired: 0 };
    expect(await node.store.import(sourceOf(FORMAT_1), { ...options, dryRun: true })).toEqual({
      ...counts,
      dryRun: { replaced: 1, keys: ['numbers', 'nothing'], replacedKeys: ['numbers'] },
    });
    expect([...node.store.entries()]).toEqual([['numbers', 'changed']]);
    expect(await node.store.import(sourceOf(FORMAT_1), options)).toEqual(counts);
    await expect(node.store.import(sourceOf(FORMAT_1), { prefix: 'typo' })).rejects.toThrow(
      'no key with the prefix "typo"',
    );
    await node.store.import(sourceOf(FORMAT_1), { prefix: 's' });
    expect([keys(), await node.get(ClusterCrons).listSchedules()]).toEqual([
      ['nothing', 'numbers', 'session'],
      [],
    ]);
  });

  it('takes a file whose fields have another order', async () => {
    await node.store.set('a', { z: 1, é: new Set([{ b: 1, a: 2 }]) });
    const reverse = (_: string, value: unknown): unknown =>
      typeof value === 'object' && value !== null && !Array.isArray(value)
        ? Object.fromEntries(Object.entries(value).reverse())
        : value;
    const file = JSON.stringify(recordsOf(await move()), reverse);
    await expectRefusal(file.replace('"z":1', '"z":2'), 'CLUSTER_IMPORT_INVALID', 'checksum');
    expect(await node.store.import(sourceOf(file))).toMatchObject({ written: 1 });
  });

  it('takes an edited file on request, but never a cut one', async () => {
    const edited = FORMAT_1.replace('"value":7', '"value":8').replace(/.*"nothing".*\n/, '');
    await expectRefusal(edited, 'CLUSTER_IMPORT_INVALID', 'acceptEdits');
    await expect(
      node.store.import(sourceOf(edited.replace(/.*"end".*/, '')), { acceptEdits: true }),
    ).rejects.toThrow('cut off');
    await node.store.import(sourceOf(edited), { acceptEdits: true });
    expect([node.store.peek('count'), node.store.has('nothing')]).toEqual([8, false]);
  });

  it('stops at its signal', async () => {
    await fill(600);
    const source = sourceOf(await move());
    const stop = new AbortController();
    await expect(
      node.store.import(source, {
        signal: stop.signal,
        onProgress: ({ written }) => written > 0 && stop.abort(),
      }),
    ).rejects.toThrow('after 256 of 600');
    await expect(node.store.import(source, { signal: stop.signal })).rejects.toThrow('nothing was imported');
  });
});

describe('jobs', () => {
  let ticks: number[];
  let ends: (() => void)[];
  beforeEach(() => {
    [ticks, ends] = [[], []];
    return start({ providers: [Jobs], now: Date.UTC(2030, 0, 1, 0, 0, 20) });
  });

  class Jobs {
    @ClusterCron('* * * * *', { name: 'each', missed: 'each' })
    each({ scheduledAt }: ClusterTick): void {
      ticks.push(new Date(scheduledAt).getUTCMinutes());
    }

    @ClusterCron('0 0 1 6 *', { name: 'paused' })
    paused(): void {}

    @OnClusterSchedule('slow')
    slow(): Promise<void> {
      return new Promise((resolve) => ends.push(resolve));
    }
  }

  it('keep their pause, catch up, and run no tick again after a second import', async () => {
    await node.get(ClusterCrons).pause('paused');
    await cluster.advance(60_000);
    const source = sourceOf(await move({ providers: [Jobs] }, 120_000));
    await cluster.advance(1_000);
    await node.store.import(source);
    expect(node.get(ClusterCrons).list()).toMatchObject([{ isPaused: false }, { isPaused: true }]);
    await cluster.advance(5_000);
    await node.store.import(source, REPLACE);
    await cluster.advance(60_000);
    expect(ticks).toEqual([1, 2, 3, 4]);
  });

  it('get their pause although they have run before the import', async () => {
    await node.get(ClusterCrons).pause('each');
    const source = sourceOf(await move({ providers: [Jobs] }));
    await cluster.advance(60_000);
    await node.store.import(source);
    await cluster.advance(60_000);
    expect(ticks).toEqual([1]);
  });

  it('repeat a saved run, but not while it lasts', async () => {
    await node.get(ClusterCrons).schedule('slow', { name: 'x', at: cluster.now });
    await cluster.eventually('it runs', () => ends.length === 1);
    const source = sourceOf(await text(node.store.export()));
    await node.store.import(source, REPLACE);
    ends[0]?.();
    await cluster.advance(5_000);
    expect(ends).toHaveLength(1);
    await node.store.import(source);
    await cluster.eventually('it runs again', () => ends.length === 2);
    ends[1]?.();
  });
});
