import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const FILE = pathToFileURL(join(__dirname, '../../../libs/core/dist/support/clean-context.js'));
const PROGRAM = `import { AsyncLocalStorage } from 'node:async_hooks';
  import { inCleanContext } from '${FILE.href}';
  const tenant = new AsyncLocalStorage();
  inCleanContext(() => tenant.enterWith('first'));
  process.stdout.write(inCleanContext(() => tenant.getStore() ?? 'nobody'));`;

it.each([[[]], [['--no-async-context-frame']]])(
  'N9: with the flags %j, enterWith() reaches no later call',
  (flags) => {
    const args = [...flags, '--input-type=module', '--eval', PROGRAM];
    expect(execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 })).toBe('nobody');
  },
);
