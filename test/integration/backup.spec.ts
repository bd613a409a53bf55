/** Export and import (R8). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import {
  ClusterCron,
  ClusterCrons,
  OnClusterSchedule,
  type ClusterOptions,
  type ClusterTick,
} from '@nest-cluster/core';
import { ClusterTestingModule, type ClusterTestingOptions, type TestNode } from '@nest-cluster/testing';
import type { Provider } from '@nestjs/common';
import { expectSample, SAMPLE_ITEMS, sourceOf, writeSample } from '../support/backup-sample.js';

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
async function move(setup: Setup = {}, afterMs = 0): Promise<string> {
  const file = await text(node.store.export());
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
    for (const each of cluster.nodes) expectSample(each, cluster.now);
    expect([...node.store.keys()].filter((key) => node.store.isConditional(key))).toEqual(['count']);
  });

  it('are kept or replaced, whichever kind they have now', async () => {
    await start();
    await node.store.set('count', 'plain');
    await node.store.update('json', () => 'conditional');
    expect(await node.store.import(sourceOf(FORMAT_1))).toMatchObject({ kept: 2 });
    expect([node.store.peek('count'), node.store.peek('json')]).toEqual(['plain', 'conditional']);
    expect(await node.store.import(sourceOf(FORMAT_1), REPLACE)).toMatchObject({ kept: 0 });
    expectSample(node, cluster.now);
  });

  it('reach the disks, and no warning says that schedules are in memory', async () => {
    const warn = jest.fn();
    await start({ nodes: ['a', 'b', 'c'], disks: true, logger: { log: jest.fn(), warn, error: warn } });
    await cluster.finish(node.store.import(sourceOf(FORMAT_1)));
    await cluster.restart();
    expectSample(node, cluster.now);
    await cluster.finish(node.get(ClusterCrons).schedule('mail', { name: 'bob', at: cluster.now }));
    expect(warn.mock.calls.join()).not.toContain('kept in memory');
  });

  it('can be saved without a quorum', async () => {
    await start({ nodes: ['a', 'b', 'c'] });
    await writeSample(node, cluster.now);
    cluster.split(['a'], ['b'], ['c']);
    await cluster.advance(20_000);
    const file = await move();
    await node.store.import(sourceOf(file));
    expectSample(node, cluster.now);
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
    ['no last line end', FORMAT_1.trimEnd()],
    ['a byte order mark and CRLF', windows],
    ['UTF-16', Buffer.from(windows, 'utf16le')],
    ['UTF-16, big-endian and unmarked', Buffer.from(FORMAT_1, 'utf16le').swap16()],
    ['gzip around UTF-16', gzipSync(Buffer.from(windows, 'utf16le'))],
  ])('is read byte by byte with %s', async (_, file) => {
    await node.store.import(() => Readable.from(Array.from(Buffer.from(file), (byte) => Buffer.of(byte))));
    expectSample(node, cluster.now);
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
    ['goes on after its end', FORMAT_1 + FORMAT_1],
    ['lost its line ends', FORMAT_1.replaceAll('\n', '')],
    ['unexpected end of file', gzipSync(FORMAT_1).subarray(0, -4)],
    ['a line has more than', Buffer.alloc(30_000_000, 'x')],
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
    await expect(cluster.finish(node.store.import(source))).rejects.toThrow('after 0 of 3');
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
