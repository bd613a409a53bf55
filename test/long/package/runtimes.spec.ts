/** Bun and Deno: links work with certificates, and the log says why they fail with a secret. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../support/free-port.js';
import { run } from '../../support/packing.js';
import { until } from '../../support/until.js';

const ROOT = join(__dirname, '../../..');
const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-runtimes-'));

beforeAll(() => {
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  run(folder, 'npm', ['install', '--no-audit', '--no-fund', 'bun', 'deno']);
  const issue = (name: string, more = '') =>
    run(
      folder,
      'openssl',
      `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.crt${more}`.split(
        ' ',
      ),
    );
  issue('ca');
  issue('other');
  issue('node', ' -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE');
  issue('stranger', ' -CA other.crt -CAkey other.key -addext basicConstraints=CA:FALSE');
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe.each([
  ['Bun', []],
  ['Deno', ['run', '-A', '--no-lock']],
])('%s', (name, args) => {
  it.each([
    ['elects a leader and shares a write with certificates', ['node', 'node'], /shared: yes/],
    ['refuses the certificate of another authority', ['node', 'stranger'], /reached no other node/],
    ['names the cause with a secret', [], new RegExp(`TLS in ${name} has no pre-shared keys`)],
  ])('%s', async (_, certificates, expected) => {
    const port = String(await freePorts(4, '127.0.0.1'));
    const program = join(folder, 'node_modules/.bin', name.toLowerCase());
    const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };
    // Deno is started by a script, so the whole group is ended.
    const child = spawn(
      program,
      [...args, 'test/programs/runtime-nodes.mjs', port, folder, ...certificates],
      {
        cwd: ROOT,
        env,
        detached: true,
      },
    );
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += String(text)));
    try {
      await until('it prints the result', () => (expect(output).toMatch(expected), true));
    } finally {
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
    }
  });
});
