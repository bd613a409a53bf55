/** The script that stores `.env` for the pods. kubectl keeps the quotes of such a file, and refuses `export` and values of several lines. */

export const STORE_ENV = 'k8s/store-env.mjs';

export const STORE_ENV_SCRIPT = `\
// Stores the variables of .env in a Secret: node ${STORE_ENV} <name of the Secret> [options of kubectl]
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv } from 'node:util';

// All users of the machine could read the arguments of kubectl, but only you can read this folder.
const folder = mkdtempSync(join(tmpdir(), 'store-env-'));
try {
  for (const [name, value] of Object.entries(parseEnv(new TextDecoder().decode(readFileSync('.env'))))) {
    // The settings of the cluster on your machine would keep the pods from starting or from meeting.
    if (name.startsWith('CLUSTER_')) process.stderr.write(name + ' is left out. If the pods need it, add it to their manifest.\\n');
    else writeFileSync(join(folder, name), value);
  }
  const words = ['create', 'secret', 'generic', ...process.argv.slice(2), '--from-file=' + folder];
  const { status, error } = spawnSync('kubectl', words, { stdio: 'inherit' });
  if (error) process.stderr.write(error.message + '\\n');
  process.exitCode = status ?? 1;
} finally {
  rmSync(folder, { recursive: true });
}
`;
