import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

it('the API equals its report, and has only what the manual shows or its signatures reach', () => {
  const script = join(__dirname, '../../scripts/api/main.ts');
  const { stderr, status } = spawnSync(process.execPath, [script, '--check'], {
    encoding: 'utf8',
    timeout: 300_000,
  });
  expect({ problems: status === 0 ? '' : stderr, status }).toEqual({ problems: '', status: 0 });
});
