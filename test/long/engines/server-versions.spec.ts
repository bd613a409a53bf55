/** The conformance suites and the transactions pass on the oldest and the newest servers that the manual promises. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { readPages } from '../../docs/pages.js';

const ROOT = join(__dirname, '../../..');
const STEP_MS = 600_000;
const POSTGRES = {
  program: 'postgres',
  specs: ['postgres', 'postgres-records', 'postgres-schedules', 'postgres-store', 'postgres-transactions'],
};
const REDIS = {
  program: 'redis-server',
  specs: ['redis', 'redis-records', 'redis-schedules', 'redis-store'],
};

/** `source` is a package of conda-forge. */
const SERVERS = [
  { ...POSTGRES, name: 'PostgreSQL', version: '12', source: 'postgresql' },
  { ...POSTGRES, name: 'PostgreSQL', version: '18', source: 'postgresql' },
  { ...REDIS, name: 'Redis', version: '6.2', source: 'redis-server' },
  { ...REDIS, name: 'Valkey', version: '9', source: 'valkey-server' },
];

describe.each(SERVERS)('$name $version', ({ name, version, source, program, specs }) => {
  let folder: string;
  let env: NodeJS.ProcessEnv;

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'server-version-'));
    // PostgreSQL runs as another user.
    chmodSync(folder, 0o755);
    const prefix = join(folder, 'server');
    execFileSync('micromamba', ['create', '-qy', '-p', prefix, '-c', 'conda-forge', `${source}=${version}`], {
      timeout: STEP_MS,
    });
    const bin = join(prefix, 'bin');
    if (!existsSync(join(bin, program))) symlinkSync(source, join(bin, program));
    // The specs start the first such program on the PATH. With CI set, they fail where they would skip.
    env = { ...process.env, CI: 'true', PATH: [bin, process.env['PATH']].join(delimiter) };
  }, STEP_MS);
  afterAll(() => rmSync(folder, { recursive: true }));

  it('is on the PATH and in the manual', () => {
    expect(execFileSync(program, ['--version'], { env, encoding: 'utf8' })).toMatch(
      new RegExp(`[ =]${version}[.]`),
    );
    expect(readPages('deploy/engines')).toContain(`${name} ${version}`);
  });

  it.each(specs)(
    'passes %s',
    (spec) => {
      const args = [
        'node_modules/jest/bin/jest.js',
        '-i',
        '--forceExit',
        `test/system/engines/${spec}.spec.ts`,
      ];
      const { status, stderr } = spawnSync(process.execPath, args, {
        cwd: ROOT,
        env,
        encoding: 'utf8',
        timeout: STEP_MS,
      });
      expect(status === 0 ? 'passed' : stderr).toBe('passed');
    },
    STEP_MS,
  );
});
