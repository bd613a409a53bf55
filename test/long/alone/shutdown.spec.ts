/** N6: a waiting request does not delay the end of a process. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { until, withRoom } from '../../support/until.js';

it('responds to a request that waits for a store that never becomes ready, and ends', async () => {
  const child = fork(join(__dirname, '../../programs/waiting-node.mjs'), { silent: true });
  const closed = once(child, 'close');
  const told: { port?: number; waiting?: boolean }[] = [];
  child.on('message', (message: object) => void told.push(message));
  try {
    const { port } = await until('it listens', () => told.find((one) => one.port));
    const answer = fetch(`http://127.0.0.1:${port}/read`).then(({ status }) => status);
    await until('the request waits', () => told.find((one) => one.waiting));
    const since = Date.now();
    child.kill('SIGTERM');
    await closed;
    expect(child.signalCode).toBe('SIGTERM');
    expect(await answer).toBe(503);
    expect(Date.now() - since).toBeLessThan(withRoom(2_000));
  } finally {
    child.kill('SIGKILL');
  }
});
