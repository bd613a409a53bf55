// Rewrites the manifests and READMEs of the libraries for a registry: node scripts/prepare-release.ts <address of the repository>
// The result is not for a commit. The sources know no address, and Changesets would raise the major version of a package with each minor
// one of its peer.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readManifest, writeManifest, type Manifest } from './manifest.ts';

const CORE = '@nest-cluster/core';
const root = fileURLToPath(new URL('..', import.meta.url));
const repository = (process.argv[2] ?? '').replace(/(\.git)?\/?$/, '');
if (!/^https?:\/\/[^\s/@]+\/[^\s#?()]+$/.test(repository)) {
  console.error('Pass the web address of the repository, without credentials: https://<host>/<owner>/<name>');
  process.exit(2);
}

for (const name of readdirSync(join(root, 'libs'))) {
  const directory = `libs/${name}`;
  const [folder, readmeFile] = [join(root, directory), join(root, directory, 'README.md')];
  const manifest = readManifest(folder);
  writeManifest(folder, rewriteManifest(manifest, directory));
  writeFileSync(readmeFile, rewriteReadme(readFileSync(readmeFile, 'utf8'), directory, manifest.version));
}

/** As a dependency, core could be installed twice, and Nest could not inject the providers of one copy into the classes of the other. */
function rewriteManifest(manifest: Manifest, directory: string): object {
  const { [CORE]: range, ...dependencies } = manifest.dependencies ?? {};
  return {
    ...manifest,
    ...(range && { dependencies, peerDependencies: { [CORE]: range, ...manifest.peerDependencies } }),
    // npm accepts the provenance only if this is the repository of the workflow.
    repository: { type: 'git', url: `git+${repository}.git`, directory },
    homepage: `${repository}#readme`,
    bugs: { url: `${repository}/issues` },
  };
}

/** Links lead to the tag, so that the page of each version has its own manual. */
function rewriteReadme(text: string, directory: string, version: string): string {
  return text
    .replace(/The package is not published yet\.[^]*?and run:/, 'In your application, run:')
    .replace(' --skip-install', '')
    .replace(
      /\[Install\]\([^)]+\) `([^`]+)`\s+from git or from its tarball/,
      'Install this package with `npm install $1`',
    )
    .replace(
      /(!?)(\[[^\]]*\])\((?!https?:|#)([^)\s]+)\)/g,
      (_link, image: string, label: string, path: string) =>
        `${image}${label}(${repository}/${image ? 'raw' : 'blob'}/v${version}/${posix.join(directory, path)})`,
    );
}
