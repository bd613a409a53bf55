import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { ControlPlaneConfig } from './config.js';
import { ControlThread } from './control-thread.js';
import { LeaseCell } from './lease-cell.js';
import { WorkerHost } from './worker-host.js';

const config = { secret: 'x' } as unknown as ControlPlaneConfig;

describe('WorkerHost', () => {
  let folder: string;
  let host: WorkerHost | undefined;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'worker-host-'));
  });

  afterEach(async () => {
    await host?.end();
    rmSync(folder, { recursive: true });
  });

  const start = (code: string, helloMs?: number): { port: MessagePort; died: Promise<Error> } => {
    const file = join(folder, 'nest-cluster-worker.js');
    writeFileSync(file, code);
    const { port1, port2 } = new MessageChannel();
    const died = new Promise<Error>((resolve) => {
      host = new WorkerHost(
        new ControlThread(file),
        { config, memory: new LeaseCell().memory, port: port2 },
        resolve,
        helloMs,
      );
    });
    return { port: port1, died };
  };

  it('sends no configuration to a foreign file, and reports it after a timeout', async () => {
    const code = `const { parentPort, workerData } = require('node:worker_threads');
      const received = (message) => { throw new Error('received ' + JSON.stringify(message)); };
      if (workerData != null) received(workerData);
      parentPort.on('message', received);`;
    const { port, died } = start(code, 300);
    port.postMessage({ type: 'start' });
    expect((await died).message).toMatch(
      /nest-cluster-worker\.js did not start as the cluster's worker thread within 300 ms; .*thread: 'main'/u,
    );
  });

  it('sends the configuration after the hello, with a port that holds the commands sent meanwhile', async () => {
    const { port, died } = start(`const { parentPort } = require('node:worker_threads');
      parentPort.postMessage({ from: '@nest-cluster/core' });
      parentPort.once('message', ({ config, port }) => {
        const got = [config.secret];
        port.on('message', ({ type }) => {
          got.push(type);
          if (got.length === 3) throw new Error(got.join());
        });
      });`);
    port.postMessage({ type: 'start' });
    port.postMessage({ type: 'stepDown' });
    expect((await died).message).toBe("the cluster's worker thread failed: x,start,stepDown");
  });

  it('reports a worker thread that fails to load', async () => {
    const { died } = start(`throw new Error('no such module');`);
    expect((await died).message).toBe("the cluster's worker thread failed: no such module");
  });

  it('explains that Node does not start a worker thread', () => {
    // Node rejects relative paths, as it rejects all worker threads without the permission for them.
    expect(() => new ControlThread('worker.js')).toThrow(
      /^Node does not start the cluster's worker thread: .*; allow it, or set thread: 'main'$/su,
    );
  });

  describe('in a process with preloads', () => {
    const before = process.env['NODE_OPTIONS'];

    afterEach(() => {
      if (before === undefined) delete process.env['NODE_OPTIONS'];
      else process.env['NODE_OPTIONS'] = before;
    });

    it.each(['', ' --use-openssl-ca'])('does not load them in the worker thread, with%s', async (more) => {
      const preload = join(folder, 'preload.cjs');
      writeFileSync(preload, `globalThis.isPreloaded = true;`);
      process.env['NODE_OPTIONS'] = `--require ${preload}${more}`;
      const { died } = start(`throw new Error(String(globalThis.isPreloaded));`);
      expect((await died).message).toBe("the cluster's worker thread failed: undefined");
    });
  });
});
