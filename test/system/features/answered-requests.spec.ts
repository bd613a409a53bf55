import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

it('keeps no answered request until a full garbage collection', async () => {
  const program = join(__dirname, '../../programs/promoted-node.mjs');
  const { stdout } = await promisify(execFile)(process.execPath, ['--expose-gc', program], {
    env: {},
    timeout: 60_000,
  });
  expect(Number.parseFloat(stdout)).toBeLessThan(2_000);
});
