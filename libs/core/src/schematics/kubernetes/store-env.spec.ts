import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { STORE_ENV_SCRIPT } from './store-env.js';

it("passes the values of an ordinary .env to kubectl, without the cluster's settings", () => {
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
    writeFileSync(join(cwd, 'kubectl'), '#!/bin/sh\nprintf "%s|" "$@"\n', { mode: 0o755 });
    const options = { cwd, env: { PATH: cwd }, encoding: 'utf8', stdio: 'pipe' } as const;
    expect(execFileSync(process.execPath, ['store.mjs', 'shop-env'], options)).toBe(
      'create|secret|generic|shop-env|--from-literal=A=one two|--from-literal=B=x=y|--from-literal=KEY=first\nsecond|',
    );
  } finally {
    rmSync(cwd, { recursive: true });
  }
});
