/** Keeps files of secrets out of the image that `nest add` writes. */
import { posix } from 'node:path';
import type { Report, Tree } from '../application.js';

/** The build needs these, and deletes them before its result becomes the image. */
export const REGISTRY_FILES = ['.npmrc', '.yarnrc', '.yarnrc.yml', '.env.yarn'];

const HEADING =
  '# Files of secrets. To keep one that is harmless, add a line with ! and its path at the end.';
const BUILT = 'dist\ncoverage\n*.tsbuildinfo\nk8s\n';
const LOCAL = ['**/node_modules', '**/.git'];
/** Names of secrets that source files have too. Sources stay by pattern, so that those which are written later also compile. */
const SHARED_NAMES = atAnyDepth('secrets env.* *.env.*');
const SOURCES = atAnyDepth(
  'secrets/**/*.ts secrets/**/*.tsx secrets/package.json secrets/tsconfig*.json',
  'env.ts env.*.ts *.env.ts *.env.*.ts',
);
const OWN_NAMES = [
  '.env',
  ...atAnyDepth(
    '*.env *.env~ .env.* .env-* .env_* .envrc .envrc.* .direnv .dev.vars .dev.vars.*',
    '*.pem *.pem.* *.key *.key.bak *.key.old *.key.enc *.p8 *.p12 *.pfx *.jks *.keystore',
    'id_rsa* id_dsa* id_ecdsa* id_ed25519* deploy_key deploy-key',
    '.ssh .aws .azure .kube .gnupg .netrc .pgpass .git-credentials kubeconfig *.tfstate *.tfstate.* *.tfvars',
    '.docker/config.json .dockercfg .sentryclirc .vault-token .vault_pass* .terraformrc .s3cfg .my.cnf .pypirc',
    '.secrets *.secret secrets.json secrets.*.json',
    ...['yaml', 'yml'].map(
      (end) =>
        `*secret.${end} *secrets.${end} secret-*.${end} secrets-*.${end} *secret.*.${end} *secrets.*.${end}`,
    ),
    'credentials.json client_secret*.json gcp*key*.json *service-account*.json *serviceAccount*.json *firebase-adminsdk*.json',
  ),
];
/** Templates and source files, whose names only resemble those of secrets. Scripts are often settings, unless they are in `src`. */
const HARMLESS_NAME =
  /[._-](?:example|sample|template|schema)(?:\.env)?$|\.[cm]?tsx?$|(?:^|\/)src\/.*\.(?:[cm]?jsx?|graphql|gql|proto|hbs|ejs|html)$/u;
const PRINTED_MAX = 30;
/** Also ends a circle of symbolic links. */
const DEPTH_MAX = 12;

/** True if `nest add` has written its patterns for an earlier image. */
export function areSecretsIgnored(tree: Tree): boolean {
  return tree.exists('.dockerignore') && tree.readText('.dockerignore').includes(HEADING);
}

/**
 * `ownFile` is for a build beside another Dockerfile, which may need the files that ours must not get. Only BuildKit and its like read
 * that file, and they then ignore `.dockerignore`.
 */
export function ignoreSecrets(tree: Tree, { logger }: Report, ownFile: string | undefined): void {
  const path = ownFile ?? '.dockerignore';
  const source = [path, '.dockerignore'].find((each) => tree.exists(each));
  const given = source === undefined ? BUILT : tree.readText(source);
  const patterns = [...SHARED_NAMES, ...SOURCES.map((pattern) => `!${pattern}`), ...OWN_NAMES];
  const rules = [...given.split('\n'), ...LOCAL];
  const [isIgnored, isSecret, isSource] = [matcherOf(rules), matcherOf(patterns), matcherOf(SOURCES)];
  const files = [...new Set(listFiles(tree, '', matcherOf(LOCAL)))];
  const found = files.filter((file) => isSecret(file) && !isIgnored(file));
  const harmless = found.filter((file) => isHarmless(tree, file));
  const named = listNamedFiles(rules, files).filter(
    (file) => isSecret(file) && !isIgnored(file) && ![...harmless, ...REGISTRY_FILES].includes(file),
  );
  const needed = REGISTRY_FILES.filter((file) => tree.exists(file) && (isIgnored(file) || isSecret(file)));
  const escape = (file: string): string => file.replace(/[*?[\\]/gu, '\\$&');
  // The last line that matches decides, so no wide exception of the application lets a secret in, and none of ours a file that it excludes.
  const lines = [
    given.trimEnd(),
    '',
    HEADING,
    ...patterns,
    ...LOCAL,
    ...(ownFile === undefined ? [] : [ownFile]),
    ...files.filter((file) => isSource(file) && isIgnored(file)).map(escape),
    ...[...harmless, ...named, ...needed].map((file) => `!${escape(file)}`),
  ];
  if (tree.exists(path)) tree.overwrite(path, `${lines.join('\n')}\n`);
  else tree.create(path, `${lines.join('\n')}\n`);

  if (named.length > 0)
    logger.info(
      `The image keeps these files, because ${source} names them with !: ${named.join(', ')}. Check that they hold no secrets.`,
    );
  const excluded = new Set([
    ...found.filter((file) => !harmless.includes(file) && !named.includes(file)),
    ...REGISTRY_FILES.filter((file) => tree.exists(file)),
  ]);
  if (excluded.size === 0) return;
  const more = excluded.size > PRINTED_MAX ? ` and ${excluded.size - PRINTED_MAX} more` : '';
  logger.info(
    `The image leaves out these files, because they may hold secrets: ${[...excluded].slice(0, PRINTED_MAX).join(', ')}${more}. ` +
      `Pass what the application needs in a Secret. To keep a harmless file, add a line with ! and its path at the end of ${path}.`,
  );
}

/** A pattern of Docker begins at the root of the context, unless it begins with two stars. */
function atAnyDepth(...groups: readonly string[]): string[] {
  return groups.flatMap((names) => names.split(' ').map((name) => `**/${name}`));
}

/** The files that an exception calls by their name. One for a folder or for `*.pem` says nothing about the secrets that it matches. */
function listNamedFiles(rules: readonly string[], files: readonly string[]): string[] {
  const paths = rules.flatMap((line) => /^!\s*(?:\.?\/)?(.+)/u.exec(line.trim())?.[1] ?? []);
  const named = paths.flatMap((path) => {
    const matches = files.filter(matcherOf([path]));
    // The pipeline may add the file before it builds.
    if (matches.length === 0) return /^[^*?[]*[^*?[/]\.\w+$/u.test(path) ? [path] : [];
    return matches.filter((file) => posix.basename(file) === posix.basename(path));
  });
  return [...new Set(named)];
}

/** Applications need the certificates of their databases, which have the same extension as keys. */
function isHarmless(tree: Tree, file: string): boolean {
  if (HARMLESS_NAME.test(file)) return true;
  if (!/\.(?:pem|key)$/u.test(file)) return false;
  try {
    const labels = tree.readText(file).match(/-----BEGIN .*?-----/gu);
    return labels !== null && labels.every((label) => /CERTIFICATE|PUBLIC KEY|PARAMETERS|CRL/u.test(label));
  } catch {
    // It is binary or unreadable, as keys often are.
    return false;
  }
}

function listFiles(tree: Tree, folder: string, isSkipped: (path: string) => boolean, depth = 0): string[] {
  try {
    const { subfiles = [], subdirs = [] } = tree.getDir?.(folder) ?? {};
    const inner = depth < DEPTH_MAX ? subdirs.filter((name) => !isSkipped(folder + name)) : [];
    return [
      ...subfiles.map((name) => folder + name),
      ...inner.flatMap((name) => listFiles(tree, `${folder}${name}/`, isSkipped, depth + 1)),
    ];
  } catch {
    // A folder such as the volume of a database cannot be read. The patterns apply to it all the same.
    return [];
  }
}

/** Whether these lines of an ignore file exclude a path, or a folder above it. */
function matcherOf(lines: readonly string[]): (path: string) => boolean {
  const wildcards: Readonly<Record<string, string>> = {
    '**/': '(?:.*/)?',
    '**': '.*',
    '*': '[^/]*',
    '?': '[^/]',
  };
  const rules = lines
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => {
      const glob = line.replace(/^!?(?:\.?\/)?|\/$/gu, '');
      const source = glob.replace(/\*\*\/?|[*?$()+.[\\\]^{|}]/gu, (part) => wildcards[part] ?? `\\${part}`);
      return { excludes: !line.startsWith('!'), pattern: new RegExp(`^${source}(?:/|$)`, 'u') };
    });
  return (path) => rules.findLast(({ pattern }) => pattern.test(path))?.excludes ?? false;
}
