/** Runs generated days in a process of their own, where they take a fraction of their time under Jest. */
import { execFile } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { folderOfRelease } from './release.js';

const root = join(__dirname, '../..');
export const DAYS = join(root, 'test/days/dist');
export const DAYS_MS = 1_200_000;

/** Resolves with all that `npm run days` prints. */
export function runDays(
  args: string | readonly string[],
  folder = DAYS,
  env: NodeJS.ProcessEnv = {},
): Promise<string> {
  const command = [
    '--max-semi-space-size=64',
    join(folder, 'main.js'),
    ...(typeof args === 'string' ? args.split(' ') : args),
  ];
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      command,
      { env, timeout: DAYS_MS, killSignal: 'SIGKILL' },
      (_, output, errors) => resolve(output + errors),
    );
  });
}

/** Copies the days to where they import a release, and returns that folder. */
export function copyDaysToRelease(version: string): string {
  const release = folderOfRelease(version);
  // Another worker may be running its own copy.
  const folder = join(release, `days-${process.env['JEST_WORKER_ID']}`);
  cpSync(DAYS, folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  return folder;
}
