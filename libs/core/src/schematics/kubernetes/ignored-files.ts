/** Keeps files of secrets out of the image that `nest add` writes. */
import type { Context, Tree } from '../application.js';

/** Only BuildKit and its like read this file, and they then ignore `.dockerignore`. */
export const OWN_IGNORE_FILE = 'Dockerfile.dockerignore';
/** The build needs these, and deletes them before its result becomes the image. */
export const REGISTRY_FILES = ['.npmrc', '.yarnrc', '.yarnrc.yml', '.env.yarn'];

const BUILT = 'dist\ncoverage\n*.tsbuildinfo\nk8s\n';
const LOCAL = ['**/node_modules', '**/.git'];
/** A pattern of Docker begins at the root of the context, unless it begins with two stars. */
const SECRETS = [
  '.env',
  'secrets',
  ...[
    '*.env *.env.local .env.* .env-* .env_* .envrc .envrc.* .direnv',
    '*.pem *.key *.p8 *.p12 *.pfx *.jks *.keystore id_rsa id_dsa id_ecdsa id_ed25519',
    '.ssh .aws .azure .kube .gnupg .netrc .pgpass .git-credentials kubeconfig *.tfstate *.tfstate.* *.tfvars',
    '.secrets secrets/*.txt secrets/*.json *.secret secret.yaml secret.yml secrets.json secrets.yaml secrets.yml',
    'credentials.json *service-account*.json *serviceAccount*.json *firebase-adminsdk*.json',
  ].flatMap((names) => names.split(' ').map((name) => `**/${name}`)),
];
/** Templates and source files, whose names only resemble those of secrets. */
const HARMLESS_NAME = /[._-](?:example|sample|template|schema)(?:\.env)?$|\.ts$/u;
const PRINTED_MAX = 30;
/** Also ends a circle of symbolic links. */
const DEPTH_MAX = 12;

/** `isShared`: another Dockerfile builds from this folder, and may need the files that ours must not get. */
export function ignoreSecrets(tree: Tree, { logger }: Context, isShared: boolean): void {
  const path = isShared ? OWN_IGNORE_FILE : '.dockerignore';
  const source = [path, '.dockerignore'].find((each) => tree.exists(each));
  const given = source === undefined ? BUILT : tree.readText(source);
  const [isIgnored, isSecret] = [matcherOf([...given.split('\n'), ...LOCAL]), matcherOf(SECRETS)];
  const found = [...new Set(listFiles(tree, '', matcherOf(LOCAL)))].filter(
    (file) => isSecret(file) && !isIgnored(file),
  );
  const harmless = found.filter((file) => isHarmless(tree, file));
  const needed = REGISTRY_FILES.filter((file) => tree.exists(file) && (isIgnored(file) || isSecret(file)));
  // The last line that matches decides, so no earlier exception of the application lets a secret in.
  const lines = [
    given.trimEnd(),
    '',
    ...LOCAL,
    ...(isShared ? [OWN_IGNORE_FILE] : []),
    '# Files of secrets. To keep one that is harmless, add a line with ! and its path at the end.',
    ...SECRETS,
    ...[...harmless, ...needed].map((file) => `!${file.replace(/[*?[\\]/gu, '\\$&')}`),
  ];
  if (tree.exists(path)) tree.overwrite(path, `${lines.join('\n')}\n`);
  else tree.create(path, `${lines.join('\n')}\n`);

  const excluded = new Set([
    ...found.filter((file) => !harmless.includes(file)),
    ...REGISTRY_FILES.filter((file) => tree.exists(file)),
  ]);
  if (excluded.size === 0) return;
  const more = excluded.size > PRINTED_MAX ? ` and ${excluded.size - PRINTED_MAX} more` : '';
  logger.info(
    `The image leaves out these files, because they may hold secrets: ${[...excluded].slice(0, PRINTED_MAX).join(', ')}${more}. ` +
      `Pass what the application needs in a Secret. ${path} has the patterns.`,
  );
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
