/** The cluster knows of an import that has not finished (R12). */
import { text } from 'node:stream/consumers';
import type { StoreImportOptions } from '@nest-cluster/core';
import { ClusterTestingModule, type NodesOptions } from '@nest-cluster/testing';
import { Logger } from '@nestjs/common';
import { sourceOf } from '../../support/backup-sample.js';

const CODE = 'CLUSTER_IMPORT_UNFINISHED';
/** More than one batch of an import. */
const KEYS = 300;

describe.each<[string, NodesOptions]>([
  ['a mesh with disks', { disks: true }],
  ['an engine', { backend: 'engine' }],
])('an import on %s', (_, setup) => {
  let cluster: ClusterTestingModule;
  let file: string;
  let warn: jest.SpyInstance;

  const storeOf = (name: string) => cluster.node(name).store;
  const countLines = () => warn.mock.calls.filter(([line]) => String(line).includes(CODE)).length;
  const importFile = (options: StoreImportOptions = {}, content = file) =>
    cluster.finish(storeOf('b').import(sourceOf(content), options));

  async function countWarnings(names = ['a', 'b', 'c']): Promise<number[]> {
    await cluster.advance(1_000);
    return names.map(
      (name) => cluster.node(name).cluster.warnings.filter(({ code }) => code === CODE).length,
    );
  }

  async function interruptImport(prefix: string, options: StoreImportOptions = {}): Promise<void> {
    let calls = 0;
    const onProgress = () => {
      if (++calls > 1) throw new Error('interrupted');
    };
    await expect(importFile({ ...options, prefix, onProgress })).rejects.toThrow('can be repeated');
  }

  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      seed: 1,
      nodes: ['a', 'b', 'c'],
      module: (own) => ({ imports: [own] }),
      ...setup,
    });
    warn = jest.spyOn(Logger.prototype, 'warn');
    await cluster.finish(
      Promise.all(Array.from({ length: KEYS }, (_, key) => storeOf('a').set(`key:${key}`, 1))),
    );
    file = await cluster.finish(text(storeOf('a').export()));
    await cluster.finish(storeOf('a').clear());
    await cluster.settled();
  });
  afterEach(() => {
    jest.restoreAllMocks();
    return cluster.close();
  });

  it('is reported after the death of its node and a full restart, until it is repeated', async () => {
    const interrupted = storeOf('a').import(sourceOf(file), {
      onProgress: ({ written }) => written > 0 && cluster.split(['a'], ['b', 'c']),
    });
    await expect(cluster.finish(interrupted)).rejects.toMatchObject({
      code: expect.stringMatching(/_UNAVAILABLE$/),
    });
    await cluster.node('a').stop();
    cluster.heal();
    await cluster.advance(30_000);
    expect(storeOf('b').size).toBeLessThan(KEYS);
    expect([await countWarnings(['b', 'c']), countLines()]).toEqual([[1, 1], 2]);
    await cluster.node('a').start();
    await cluster.settled();
    await cluster.restart();
    await importFile({ dryRun: true });
    expect(await countWarnings()).toEqual([1, 1, 1]);

    await importFile();
    expect([await countWarnings(), storeOf('c').size]).toEqual([[0, 0, 0], KEYS]);
    await cluster.restart();
    expect(await countWarnings()).toEqual([0, 0, 0]);
  });

  it('leaves no warning and no line if it succeeds or is refused', async () => {
    await importFile();
    await expect(importFile({}, file.slice(0, -100))).rejects.toThrow('nothing was imported');
    await cluster.advance(30_000);
    expect([await countWarnings(), countLines()]).toEqual([[0, 0, 0], 0]);
  });

  it('is not finished by another file, or by options that write less', async () => {
    const options = { existing: 'replace', includeTransient: true } as const;
    await interruptImport('key:', options);
    await importFile(options, await cluster.finish(text(storeOf('b').export())));
    await importFile({ ...options, existing: 'keep' });
    await importFile({ ...options, includeTransient: false });
    expect(await countWarnings()).toEqual([1, 1, 1]);
    expect(cluster.node('c').cluster.warnings.find(({ code }) => code === CODE)?.message).toContain(
      'existing=replace&includeTransient=true&prefix=key%3A ',
    );
    await importFile(options);
    expect(await countWarnings()).toEqual([0, 0, 0]);
  });

  it('is finished only by one that covers its prefix, and is given up with an empty file', async () => {
    for (const prefix of ['', 'key:1', 'key:2']) await interruptImport(prefix);
    await importFile({ prefix: 'key:1' });
    expect(await countWarnings()).toEqual([2, 2, 2]);
    for (let key = 100; key < 120; key++) await interruptImport(`key:${key}`);
    expect(await countWarnings()).toEqual([16, 16, 16]);
    await importFile({}, await cluster.finish(text(storeOf('a').export({ prefix: 'no-such-key' }))));
    expect(await countWarnings()).toEqual([0, 0, 0]);
  });
});
