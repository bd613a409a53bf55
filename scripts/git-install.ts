// The `prepare` script. For `npm install git+<url>`, npm clones the repository, installs its dependencies, and packs the `files` of
// the root package. It then links that package's `file:` dependencies, the libraries, into the application.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import './bundle-page.ts';
import { installTools } from './install.ts';
import { readManifest, writeManifest } from './manifest.ts';

// npm runs this script twice in its temporary clone: after it has installed there, with this variable, and before it packs, as part of
// the application's installation. Only a checkout needs the tools, and there npm itself works in this folder.
const isClone = process.env._PACOTE_NO_PREPARE_ !== undefined;
if (isClone && !existsSync('libs/core/dist/cjs/package.json')) {
  execFileSync(
    process.execPath,
    [...process.execArgv, 'scripts/build-packages.ts', '--no-check', '--out', '.'],
    {
      stdio: 'inherit',
    },
  );
  for (const name of readdirSync('libs')) dropPeers(`libs/${name}`);
}
if (!isClone && realpathSync(process.env.npm_config_local_prefix ?? '..') === realpathSync('.'))
  installTools();

/**
 * The application gets all libraries. Those that it does not use must neither ask for their clients nor restrict the versions of
 * its packages. The root package has the peers that all of them need.
 */
function dropPeers(folder: string): void {
  const manifest = readManifest(folder);
  delete manifest.peerDependencies;
  delete manifest.peerDependenciesMeta;
  writeManifest(folder, manifest);
}
