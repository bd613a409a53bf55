/** A new application of Nest's CLI. Each version is generated and installed once in a run, and a test gets a copy. */
import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { NPM_SETTINGS } from '../../support/installed-application.js';
import { run, shareFolder } from '../../support/packing.js';

function generateOriginal(folder: string, major: 11 | 12): void {
  const options = ['-p', 'npm', '--skip-git', '--skip-install'];
  if (major === 12) options.push('--no-observe', '--skip-skills');
  run(folder, 'npx', ['--yes', `@nestjs/cli@${major}`, 'new', 'shop', ...options], NPM_SETTINGS);
  const shop = join(folder, 'shop');
  // The application is never linted, and a new release of its linter may need a peer that is not out yet.
  run(shop, 'npm', ['pkg', 'delete', 'devDependencies.oxlint', 'devDependencies.oxlint-tsgolint']);
  run(shop, 'npm', ['install', '--no-audit', '--no-fund', '--loglevel=error']);
}

/** Returns the folder of an application with this name, in the workshop. */
export function generateApplication(
  workshop: string,
  major: 11 | 12,
  name: string,
  folderName = name,
): string {
  const shared = shareFolder(workshop, `generated-${major}`, (folder) => generateOriginal(folder, major));
  const [original, folder] = [join(shared, 'shop'), join(workshop, folderName)];
  cpSync(original, folder, { recursive: true, filter: (path) => basename(path) !== 'node_modules' });
  // npm replaces the files of a package, and never edits them, so links are enough. It rewrites only its own lock file in place.
  run(workshop, 'cp', ['-al', join(original, 'node_modules'), folder]);
  rmSync(join(folder, 'node_modules/.package-lock.json'));
  run(folder, 'npm', ['pkg', 'set', `name=${name}`]);
  return folder;
}
