/** Creates tarballs of the packages, and runs programs until they end. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { packTarballs } from '../../scripts/tarballs.mjs';

const ROOT = join(__dirname, '../..');
const INSTALLED = ['protocol', 'core', 'testing', 'terminus', 'prometheus', 'management'];

export function run(
  cwd: string,
  command: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): void {
  try {
    execFileSync(command, args, { cwd, stdio: 'pipe', env: { ...process.env, NO_COLOR: '1', ...env } });
  } catch (error) {
    const { stdout, stderr } = error as { stdout: Buffer; stderr: Buffer };
    throw new Error(`${command} ${args.join(' ')} failed:\n${stdout.toString()}\n${stderr.toString()}`, {
      cause: error,
    });
  }
}

/** The tarballs of `npm run pack`. Their build stays in the folder `source` of the workshop. */
export function packInto(workshop: string, packages: readonly string[] = INSTALLED): string[] {
  return packTarballs({ root: ROOT, copy: join(workshop, 'source'), out: workshop, names: packages });
}
