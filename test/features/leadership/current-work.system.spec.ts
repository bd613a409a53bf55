/**
 * This needs a process of its own. Once V8 has collected a `FinalizationRegistry` with pending callbacks, such as that of an earlier spec,
 * it calls no finalizer of the process again.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

it('L3: switches the storage off only when no task of leader work is left', async () => {
  const program = join(__dirname, '../../programs/late-tasks.mjs');
  const { stdout } = await promisify(execFile)(process.execPath, ['--expose-gc', program], {
    env: {},
    timeout: 60_000,
  });
  expect(JSON.parse(stdout)).toEqual({ tokens: [1, 2, 3], wasOff: true });
});
