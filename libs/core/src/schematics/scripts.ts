/** Reads from the scripts of `package.json` how a container builds and starts the application. */
import { posix } from 'node:path';
import type { Manifest } from './application.js';
import type { Project } from './project.js';

export interface Start {
  /** The arguments of `node`. */
  readonly words: readonly string[];
  /** The file among them. */
  readonly entry: string;
  /** Assignments before the command, each as `NAME=value`. */
  readonly variables: readonly string[];
  /** The command loads a package that only development installs. */
  readonly needsDevPackages: boolean;
  /** The commands of the script that a container does not run. */
  readonly skipped: readonly string[];
}

const WORD = /(?:[^\s'"]|'[^']*'|"[^"]*")+/gu;
const ASSIGNMENT = /^[A-Za-z_]\w*=/u;
/** These only set variables, which a container gets from its platform. */
const WRAPPER = /^(?:(?:npx )?(?:dotenvx?|env-cmd)\b.*?(?= node ) |cross-env |env |exec )/u;
const TAKES_VALUE =
  /^(?:-r|-C|--(?:require|import|(?:experimental-)?loader|conditions|env-file(?:-if-exists)?))$/u;
const BUILD = /^(?:nest|npm run|pnpm(?: run)?|yarn(?: run)?|bun run) build\b/u;

export function readStart(
  { scripts = {}, dependencies = {}, devDependencies = {} }: Manifest,
  project: Project,
): Start {
  const { name, language } = project;
  const own = name && (scripts[`start:prod:${name}`] ?? scripts[`start:${name}:prod`]);
  // An application in JavaScript has no build, and only the script `start`.
  const script = own ?? scripts['start:prod'] ?? (language === 'js' ? scripts['start'] : undefined) ?? '';
  const commands = script.split('&&').flatMap((command) => command.trim() || []);
  const { flags = [], file, rest = [], variables = [] } = parseNode(commands.at(-1) ?? '') ?? {};
  const entry =
    file !== undefined && (own !== undefined || isMeant(file, project))
      ? withExtension(file, project)
      : project.builtMain;
  const isDevOnly = (word: string): boolean => {
    const [pack = ''] = /^(?:@[^/]+\/)?[^/]+/u.exec(word.replace(/^--[\w-]+=/u, '')) ?? [];
    return pack in devDependencies && !(pack in dependencies);
  };
  return {
    words: [...flags, entry, ...rest],
    entry,
    variables,
    needsDevPackages:
      language === 'js' || [...flags, ...variables.flatMap((text) => text.split(/[= ]/u))].some(isDevOnly),
    skipped: (file === undefined ? commands : commands.slice(0, -1)).filter(
      (command) => !BUILD.test(command),
    ),
  };
}

interface NodeCommand {
  readonly variables: readonly string[];
  readonly flags: readonly string[];
  readonly file: string;
  readonly rest: readonly string[];
}

/** Undefined for another program, and for a command that needs a shell. */
function parseNode(command: string): NodeCommand | undefined {
  if (/[$`|;<>&]/u.test(command)) return undefined;
  const words = (command.replace(WRAPPER, '').match(WORD) ?? []).map((word) =>
    word.replace(/(['"])(.*?)\1/gu, '$2'),
  );
  const variables = words.splice(
    0,
    words.findIndex((word) => !ASSIGNMENT.test(word)),
  );
  if (words.shift() !== 'node') return undefined;
  const flags: string[] = [];
  while (words[0]?.startsWith('-')) {
    const flag = words.splice(0, TAKES_VALUE.test(words[0]) ? 2 : 1);
    // The image has no such file, and Node would refuse to start.
    if (!flag[0]?.startsWith('--env-file')) flags.push(...flag);
  }
  const [file, ...rest] = words;
  return file === undefined ? undefined : { variables, flags, file, rest };
}

/** In a monorepo, the script starts one application. The path that the CLI has written there does not follow a change of the builder. */
function isMeant(file: string, { name, root, isDefault }: Project): boolean {
  if (name === undefined) return true;
  const isGenerated = /^(?:\.\/)?dist\/(?:([^/]+\/[^/]+)\/(?:\1\/src\/)?)?main(?:\.js)?$/u.test(file);
  return (
    !isGenerated && (file.includes(`${root}/`) || (isDefault && !file.includes(`${posix.dirname(root)}/`)))
  );
}

function withExtension(file: string, { builtMain }: Project): string {
  return posix.basename(file) === posix.basename(builtMain, '.js') ? `${file}.js` : file;
}

/** Undefined if the application has no build. */
export function readBuild({ scripts = {} }: Manifest, project: Project, manager: string): string | undefined {
  const { name, language } = project;
  const { build = language === 'js' ? undefined : 'nest build' } = scripts;
  if (build === undefined) return undefined;
  if (name === undefined) return `${manager} run build`;
  if (`build:${name}` in scripts) return `${manager} run build:${name}`;
  if (/\bnest build(?: --(?!all)\S+)*$/u.test(build)) return `${manager} run build ${name}`;
  // The script may prepare what the build needs, such as the client of Prisma.
  const nest = manager === 'npm' ? 'npx nest' : `${manager} nest`;
  return `${manager} run build${build.includes('--all') ? '' : ` && ${nest} build ${name}`}`;
}
