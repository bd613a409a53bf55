import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { SpareThread } from './spare-thread.js';

const WAITING = `const { parentPort } = require('node:worker_threads');
  parentPort.on('message', (text) => { throw new Error(text); });
  parentPort.postMessage({ from: '@nest-cluster/core' });`;

describe('SpareThread', () => {
  let folder: string;

  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'spare-thread-'))));
  afterEach(() => {
    jest.restoreAllMocks();
    rmSync(folder, { recursive: true });
  });

  const start = (code: string, unusedMs?: number) => {
    const file = join(folder, 'worker.js');
    writeFileSync(file, code);
    const unref = jest.spyOn(Worker.prototype, 'unref');
    const spare = new SpareThread();
    spare.start(() => file, unusedMs);
    const worker = unref.mock.contexts[0] as Worker;
    const event = (name: string) => new Promise((resolve) => worker.once(name, resolve));
    return { spare, loaded: event('message'), ended: event('exit') };
  };

  it('gives its thread away once, and does not end it afterwards', async () => {
    const { spare, loaded } = start(WAITING, 60_000);
    await loaded;
    const thread = spare.take();
    expect(spare.take()).toBeUndefined();
    await spare.close();
    await thread?.hello;
    thread?.worker.postMessage('still running');
    expect((await thread?.failure)?.message).toMatch('still running');
  });

  it('ends its thread when it is closed (N6)', async () => {
    const { spare, ended } = start(WAITING, 600_000);
    await Promise.all([spare.close(), ended]);
    expect(spare.take()).toBeUndefined();
  });

  it('ends a thread that stays unused', async () => {
    const { spare, ended } = start(WAITING, 10);
    await ended;
    expect(spare.take()).toBeUndefined();
  });

  it('does not give a thread away that has failed', async () => {
    const { spare, ended } = start(`throw new Error('no such module');`);
    await ended;
    expect(spare.take()).toBeUndefined();
  });
});
