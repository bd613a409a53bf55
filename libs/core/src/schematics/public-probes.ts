/** Probes send no credentials, and come every few seconds. A global guard would answer them with 401, and a throttler with 429. */
import { posix } from 'node:path';
import { HEALTH_CONTROLLER, withImport, withoutComments } from './edits.js';
import type { Sources } from './project.js';

/** The usual names of the decorator from Nest's guide to authentication. */
const EXEMPTION =
  /export (?:const|function) (Public|IsPublic|PublicRoute|SkipAuth|SkipJwtAuth|NoAuth|AllowAnonymous)\b/u;
const GLOBAL_GUARD = /\{[^{}]*\bprovide:\s*APP_GUARD\b[^{}]*|\buseGlobalGuards\([^;]*/gu;
/** This package registers its guard by itself. */
const AUTHENTICATION = '@nestjs/authentication';
const THROTTLER = '@nestjs/throttler';

export interface Probes {
  readonly controller: string;
  /** The application has a global guard, and no known way around it. */
  readonly mayBeRefused: boolean;
  /** The name of a throttler is no literal. */
  readonly mayBeThrottled: boolean;
}

interface Decorator {
  readonly imported: string;
  readonly call: string;
  readonly from: string;
}

export function writeProbes(sources: Sources, sourceRoot: string, extension: string): Probes {
  const code = [...sources.values()].map(withoutComments).join('\n');
  const own = findExemption(sources, sourceRoot, extension);
  const isThrottled = code.includes(THROTTLER);
  const names = isThrottled ? listThrottlerNames(code) : [];
  const decorators = [
    own,
    code.includes(AUTHENTICATION) && exemptFromPackage(own),
    isThrottled && skipThrottlers(names),
  ].filter((decorator) => typeof decorator === 'object');
  const calls = decorators.map(({ call }) => `  @${call}\n`).join('');
  const guards = (code.match(GLOBAL_GUARD) ?? []).filter((guard) => !isOnlyThrottler(guard));
  return {
    controller: decorators.reduce(
      (text, { imported, from }) => withImport(text, imported, from),
      HEALTH_CONTROLLER.replaceAll('  @Get(', `${calls}  @Get(`),
    ),
    mayBeRefused: guards.length > 0 && own === undefined && !code.includes(AUTHENTICATION),
    mayBeThrottled: names.includes(undefined),
  };
}

function findExemption(sources: Sources, sourceRoot: string, extension: string): Decorator | undefined {
  for (const [path, text] of sources) {
    const name = EXEMPTION.exec(withoutComments(text))?.[1];
    const file = posix.relative(`/${sourceRoot}`, `/${path}`).replace(/\.[jt]s$/u, extension);
    if (name !== undefined)
      return { imported: name, call: `${name}()`, from: file.replace(/^(?!\.\.\/)/u, './') };
  }
  return undefined;
}

function exemptFromPackage(own: Decorator | undefined): Decorator {
  return own?.imported === 'Public'
    ? { imported: 'Public as Unauthenticated', call: 'Unauthenticated()', from: AUTHENTICATION }
    : { imported: 'Public', call: 'Public()', from: AUTHENTICATION };
}

/** Has undefined for each name that is computed. */
function listThrottlerNames(code: string): (string | undefined)[] {
  const objects: string[] = [];
  // Each round takes out the innermost objects, so that the next one sees the own fields of those around them.
  for (let rest = code, before = ''; rest !== before;)
    [before, rest] = [rest, rest.replace(/\{[^{}]*\}/gu, (object) => (objects.push(object), '…'))];
  const has = (object: string, key: string): boolean =>
    new RegExp(`[{,]\\s*${key}\\s*[:,}]`, 'u').test(object);
  return objects
    .filter((object) => ['name', 'ttl', 'limit'].every((key) => has(object, key)))
    .map((object) => /\bname:\s*(['"])([\w.:-]+)\1\s*[,}]/u.exec(object)?.[2]);
}

/** Without an argument, the decorator skips only the throttler that has no name. */
function skipThrottlers(names: readonly (string | undefined)[]): Decorator {
  const known = new Set(['default', ...names.filter((name) => name !== undefined)]);
  const fields = [...known].map((name) => `${/^[a-z]\w*$/iu.test(name) ? name : `'${name}'`}: true`);
  const argument = known.size === 1 ? '' : `{ ${fields.join(', ')} }`;
  return { imported: 'SkipThrottle', call: `SkipThrottle(${argument})`, from: THROTTLER };
}

function isOnlyThrottler(registration: string): boolean {
  const classes = registration.match(/\w+Guard\b/gu) ?? [];
  return classes.length > 0 && classes.every((name) => name.includes('Throttler'));
}
