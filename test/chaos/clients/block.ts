/** Blocks the main thread of a process. */
import type { Recorder } from '../history/recorder.js';
import type { NodeProcess } from '../lab/node-process.js';
import { now } from '../until.js';
import { call } from './http.js';

/** The returned function waits for the end of the block, and records it. */
export async function block(node: NodeProcess, ms: number, recorder: Recorder): Promise<() => Promise<void>> {
  const t0 = now();
  node.isHalted = true;
  await call(node, `/demo/block?ms=${ms}`, { method: 'POST', timeoutMs: 3_000 });
  return async () => {
    // It responds as soon as its main thread continues.
    await call(node, '/demo/status', { timeoutMs: ms + 5_000 });
    node.isHalted = false;
    recorder.add({ type: 'halt', node: node.id, host: node.host, t0, t1: now(), how: 'blocked' });
  };
}
