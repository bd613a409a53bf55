/** What the image of `nest add` contains. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, matchesGlob } from 'node:path';
import { add, application } from '../application.fixture.js';

const CERTIFICATE = '-----BEGIN CERTIFICATE-----\n';
const SECRETS = [
  ...'.env apps/shop/.env prisma/.env.production .development.env .envrc key.pem certs/tls.key'.split(' '),
  ...'apps/api/secrets/db_password deploy/secrets/prod.yaml prod.env.bak config/env.production'.split(' '),
  ...'.docker/config.json .sentryclirc .vault-token id_rsa.bak charts/production/db-secret.yaml'.split(' '),
  ...'deploy/a/b/store.p12 .aws/credentials secrets/db config/service-account.json .git/config'.split(' '),
];
const SETTINGS = ['.npmrc', '.yarnrc.yml', '.env.yarn', 'packages/ui/.npmrc'];
const KEPT =
  'src/env.validation.ts src/secrets/vault.js libs/secrets/src/index.ts libs/secrets/tsconfig.lib.json .docker/start.sh src/main.ts src/app.env.ts src/.env.schema.ts src/secrets/secrets.service.ts .env.example certs/ca.pem views/index.hbs'.split(
    ' ',
  );

let folder: string;
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'nest-cluster-ignored-'))));
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function addTo(own: Readonly<Record<string, string>>) {
  const files = application();
  for (const path of [...SECRETS, ...SETTINGS, ...KEPT]) if (!files.has(path)) files.set(path, '');
  files.set('certs/ca.pem', CERTIFICATE).set('key.pem', `${CERTIFICATE}-----BEGIN PRIVATE KEY-----\n`);
  for (const [path, text] of Object.entries(own)) files.set(path, text);
  return { files, ...add(files, { strategy: 'statefulset' }) };
}

/** Copies the context by Docker's rules, in which a star also matches a leading dot. */
function copyContext(files: ReadonlyMap<string, string>, ignoreFile: string): void {
  const undot = (text: string): string => text.replaceAll('.', '·');
  const lines = (files.get(ignoreFile) ?? '').split(/\r?\n/u).filter((line) => /^[^#]/u.test(line));
  for (const [path, text] of files) {
    const last = lines.findLast((line) =>
      ['', '/**'].some((end) => matchesGlob(undot(path), undot(line.replace(/^!/u, '')) + end)),
    );
    if (last !== undefined && !last.startsWith('!')) continue;
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

/** Runs the steps that need no package manager. Returns false if one fails. */
function runSteps(dockerfile = ''): boolean {
  const steps = dockerfile.match(/(?<=^RUN )(?:find|test) .*/gmu) ?? [];
  return steps.every((step) => spawnSync('sh', ['-c', step], { cwd: folder }).status === 0);
}

const listPresent = (paths: readonly string[]): string[] =>
  paths.filter((path) => existsSync(join(folder, path)));

it.each<[string, Record<string, string>, string]>([
  ['no ignore file', {}, '.dockerignore'],
  [
    'an ignore file of its own',
    { '.dockerignore': '.env.local\r\n.npmrc\r\n!apps\r\n!*.env\r\n!secrets\r\n!**/*.pem' },
    '.dockerignore',
  ],
  ['another Dockerfile', { 'Dockerfile.test': '' }, 'Dockerfile.dockerignore'],
  ['both', { 'Dockerfile.test': '', '.dockerignore': 'logs\n' }, 'Dockerfile.dockerignore'],
])(
  'with %s, has all files but the secrets, and the build has the settings of its registry',
  (_, own, ignoreFile) => {
    const { files, messages } = addTo(own);
    copyContext(files, ignoreFile);
    expect(listPresent([...SECRETS, ...SETTINGS])).toEqual(SETTINGS);
    expect(runSteps(files.get('Dockerfile'))).toBe(true);
    expect(listPresent([...SECRETS, ...SETTINGS, ...KEPT])).toEqual(KEPT);
    const printed = /may hold secrets: (.*?)\. Pass/u.exec(messages.join())?.[1]?.split(', ');
    expect(printed?.toSorted()).toEqual([...SECRETS.slice(0, -1), ...SETTINGS.slice(0, -1)].toSorted());
  },
);

it('keeps the rules of the application, and leaves those of another build alone', () => {
  const { files } = addTo({ 'Dockerfile.test': '', '.dockerignore': 'views\ncerts\n' });
  copyContext(files, 'Dockerfile.dockerignore');
  expect(listPresent(['views/index.hbs', 'certs/ca.pem'])).toEqual([]);
  expect(files.get('.dockerignore')).toBe('views\ncerts\n');
});

it('keeps the files that an exception names, and says so, and how to keep another', () => {
  const named = ['certs/rds-ca.pem', 'config/public.env', 'certs/later.pem'];
  const { files, messages } = addTo({
    '.dockerignore': '**/*.pem\n!/certs/rds-ca.pem\n!**/public.env\n!certs/later.pem\n!.env\n.env\n',
    'certs/rds-ca.pem': '',
    'config/public.env': '',
  });
  copyContext(files.set('certs/later.pem', ''), '.dockerignore');
  expect(listPresent([...named, ...SECRETS])).toEqual(named);
  expect(messages.join()).toContain(`names them with !: ${named.join(', ')}.`);
  expect(messages.join()).not.toMatch(/may hold secrets: .*rds-ca/u);
  expect(messages.join()).toContain('add a line with ! and its path at the end of .dockerignore');
});

it('keeps sources that are written later, but none that the application excludes', () => {
  const { files } = addTo({ '.dockerignore': 'src/env.local.ts\n', 'src/env.local.ts': '' });
  const later = ['apps/api/src/secrets/dto/secret.dto.ts', 'apps/api/src/env.schema.ts'];
  for (const path of [...later, 'node_modules/a/env.ts']) files.set(path, '');
  copyContext(files, '.dockerignore');
  expect(listPresent([...later, 'src/env.local.ts', 'node_modules/a/env.ts'])).toEqual(later);
});

it('fails on a builder that does not read Dockerfile.dockerignore', () => {
  const { files } = addTo({ 'Dockerfile.test': '' });
  copyContext(files, '.dockerignore');
  expect(runSteps(files.get('Dockerfile'))).toBe(false);
});
