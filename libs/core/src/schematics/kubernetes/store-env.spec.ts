import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { STORE_ENV_SCRIPT } from './store-env.js';

it("passes the values of an ordinary .env to kubectl in files, without the cluster's settings", () => {
  const cwd = mkdtempSync(join(tmpdir(), 'nest-cluster-env-'));
  try {
    const lines = [
      '\uFEFFA="one two" # note',
      'export B=x=y',
      'KEY="first\nsecond"',
      'CLUSTER_SECRET=s',
      'CLUSTER_SINGLE_HOST=true',
    ];
    writeFileSync(join(cwd, '.env'), lines.join('\n'));
    writeFileSync(join(cwd, 'store.mjs'), STORE_ENV_SCRIPT);
    const kubectl =
      '#!/bin/sh\nprintf "%s|" "$@"\ncd "${5#*=}"\nfor name in *; do printf "%s|" "$name=$(/bin/cat $name)"; done\n';
    writeFileSync(join(cwd, 'kubectl'), kubectl, { mode: 0o755 });
    const options = { cwd, env: { PATH: cwd, TMPDIR: cwd }, encoding: 'utf8', stdio: 'pipe' } as const;
    expect(execFileSync(process.execPath, ['store.mjs', 'shop-env'], options)).toMatch(
      /^create\|secret\|generic\|shop-env\|--from-file=[^|]+\|A=one two\|B=x=y\|KEY=first\nsecond\|$/,
    );
    expect(readdirSync(cwd).sort()).toEqual(['.env', 'kubectl', 'store.mjs']);
  } finally {
    rmSync(cwd, { recursive: true });
  }
});
