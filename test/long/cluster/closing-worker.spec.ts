/** A worker of `node:cluster` loses no request in its shutdown while another one serves, as in a reload of PM2 (N2). */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../../support/free-port.js';

const PROGRAM = join(__dirname, '../../programs/closing-worker.mjs');

it.each(['Express', 'Fastify'])(
  '%s answers each request through 10 closes of a worker',
  async (platform) => {
    const words = [PROGRAM, platform, String(await freePort()), '10'];
    const { stdout } = await promisify(execFile)(process.execPath, words, { timeout: 150_000 });
    expect(JSON.parse(stdout)).toEqual({ exitCode: 0, outcomes: [200] });
  },
  160_000,
);

it('a worker answers a request with an unread body, and a message that comes while it waits for a connection', async () => {
  const words = [join(__dirname, '../../programs/worker-calls.mjs'), String(await freePort())];
  const { stdout } = await promisify(execFile)(process.execPath, words, { timeout: 60_000 });
  expect(JSON.parse(stdout)).toEqual({ status: 200, answer: 'placed' });
}, 70_000);
