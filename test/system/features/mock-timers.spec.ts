import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

it.each(['before', 'after'])(
  'no call waits for the first copy if node:test mocks the timers %s core loads',
  async (when) => {
    const program = join(__dirname, '../../programs/mock-timers.mjs');
    const { stdout } = await promisify(execFile)(process.execPath, [program, when], {
      env: {},
      timeout: 60_000,
    });
    expect(stdout).toBe('[]');
  },
);
