/** Creates tarballs of the packages, and runs programs until they end. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdtempSync, readdirSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { packTarballs } from '../../scripts/tarballs.js';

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

/** Returns a folder that is filled once for all specs of a run. If Jest was started directly, each spec has its own, in its workshop. */
export function shareFolder(workshop: string, name: string, fill: (folder: string) => void): string {
  const link = join(process.env['SHARED_WORKSHOP'] ?? workshop, name);
  if (existsSync(link)) return realpathSync(link);
  // Another worker may fill one at the same time, so a folder gets the shared name only when it is complete.
  const folder = mkdtempSync(`${link}-`);
  fill(folder);
  if (!existsSync(link)) symlinkSync(folder, link, 'junction');
  return folder;
}

/** The folder with the tarballs of `npm run pack`, and their build in `source`. */
export function packedFolder(workshop: string): string {
  return shareFolder(workshop, 'packed', (out) =>
    packTarballs({ root: ROOT, copy: join(out, 'source'), out, names: readdirSync(join(ROOT, 'libs')) }),
  );
}

/** Copies the tarballs of these packages into the workshop, and returns their paths in the same order. */
export function packInto(workshop: string, packages: readonly string[] = INSTALLED): string[] {
  const folder = packedFolder(workshop);
  return packages.map((name) => {
    const file =
      readdirSync(folder).find((each) => new RegExp(`^nest-cluster-${name}-\\d`).test(each)) ?? name;
    copyFileSync(join(folder, file), join(workshop, file));
    return join(workshop, file);
  });
}
