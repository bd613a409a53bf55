// Publishes the libraries from this machine, until npm trusts the release workflow: node scripts/publish.ts <address of the repository>
// It publishes them from a copy, so the checkout stays as it is. A version that the registry has is skipped, so a failed run can be repeated.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readManifest } from './manifest.ts';
import { copySources, findNpm } from './tarballs.ts';

const root = fileURLToPath(new URL('..', import.meta.url));
const names = readdirSync(join(root, 'libs'));
const npm = findNpm();

if (execFileSync('git', ['status', '--porcelain'], { cwd: root, encoding: 'utf8' }) !== '') {
  console.error('Commit or remove your changes first, so that the packages equal the commit of the tag.');
  process.exit(2);
}

const copy = mkdtempSync(join(tmpdir(), 'nest-cluster-publish-'));
process.on('exit', () => rmSync(copy, { recursive: true, force: true }));
copySources(root, copy, names);
writeFileSync(join(copy, 'package.json'), JSON.stringify({ private: true, workspaces: ['libs/*'] }));
runStep(['scripts/prepare-release.ts', process.argv[2] ?? '']);

const manifests = names.map((name) => readManifest(join(copy, 'libs', name)));
const missing = manifests.filter(({ name, version }) => !isPublished(name, version));
if (missing.length > 0) {
  runStep([join(root, 'scripts/build-packages.ts'), '--out', copy]);
  // Only a hosted workflow can sign a provenance.
  runStep(
    [npm, 'publish', '--no-provenance', ...missing.map(({ name }) => `--workspace=${name}`)],
    'Not all packages were published. Check `npm whoami`, and that you may publish in the organisation nest-cluster. Then repeat this command.',
  );
}
const { version } = manifests[0]!;
console.log(
  `All ${names.length} packages have the version ${version} in the registry. Now push the tag v${version}.`,
);

function runStep(args: readonly string[], advice?: string): void {
  const { status } = spawnSync(process.execPath, args, { cwd: copy, stdio: 'inherit' });
  if (status === 0) return;
  if (advice !== undefined) console.error(advice);
  process.exit(status ?? 1);
}

/** If the registry does not answer, `npm publish` says so. */
function isPublished(name: string, version: string): boolean {
  const args = [npm, 'view', `${name}@${version}`, 'version', '--prefer-online', '--fetch-retries=0'];
  return spawnSync(process.execPath, args, { cwd: copy, encoding: 'utf8' }).stdout.trim() === version;
}
