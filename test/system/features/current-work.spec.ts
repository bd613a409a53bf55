/** This needs a process of its own, which collects garbage on request. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

it('L3: a task that outlives its leader work keeps the old token', async () => {
  const program = join(__dirname, '../../programs/late-tasks.mjs');
  const { stdout } = await promisify(execFile)(process.execPath, ['--expose-gc', program], {
    env: {},
    timeout: 60_000,
  });
  expect(JSON.parse(stdout)).toEqual([1, 2]);
});
