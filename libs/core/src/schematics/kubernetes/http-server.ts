/** Reads from the sources where the application answers probes. It follows only literals, and says what it cannot know. */
import { withoutComments } from '../edits.js';
import type { Project, Sources } from '../project.js';
import { findCreator } from '../root-module.js';

export interface HttpServer {
  /** Empty, or a path with a leading slash. */
  readonly prefix: string;
  /** The file whose global prefix is no plain literal, or may not apply to the probes. */
  readonly unclearPrefixIn: string | undefined;
  /** Undefined if the sources do not tell. */
  readonly port: number | undefined;
  /** `main.ts` starts an application context or a microservice, and nothing that listens for HTTP. */
  readonly isMissing: boolean;
  /** Fastify listens only on loopback unless it is given an address. */
  readonly isOnLoopback: boolean;
  /** The application has a default version, and its probes are not exempt from it. */
  readonly mayNeedVersion: boolean;
}

const DEFAULT_PORT = 3000;
const PREFIX = /\.setGlobalPrefix\(\s*(?:(['"`])([\w./~-]*)\1\s*(?=[,)]))?([^;]*)/gu;
/** Options whose only exclusions are literal paths without wildcards. */
const PLAIN_OPTIONS =
  /^(?:,\s*(?:\{\s*exclude:\s*\[(?:[\s,{}]|(['"])[\w./~-]*\1|path:|method:\s*[\w.]+)*\][\s,]*\}[\s,]*)?)?\)/u;

export function readHttpServer(project: Project): HttpServer {
  const { sources, main } = project;
  const files = [...sources].map(([path, text]) => [path, withoutComments(text)] as const);
  const starting = [main, findCreator(project)];
  const code = files.flatMap(([path, text]) => (starting.includes(path) ? text : [])).join('\n');
  const [, controller] = files.find(([path]) => path.includes('cluster-health.controller.')) ?? [];
  const [, listening = ''] = /\.listen\(([^;]*)/u.exec(code) ?? [];
  const isFastify = code.includes('FastifyAdapter');
  return {
    ...readPrefix(files),
    port: readPort(listening),
    isMissing: /\.create(?:ApplicationContext|Microservice)\b/u.test(code) && !/\.create[(<]/u.test(code),
    isOnLoopback:
      /['"](?:localhost|127\.0\.0\.1)['"]/u.test(listening) ||
      (isFastify && listening !== '' && !/,\s*[^\s(),]|\bhost\b/u.test(listening)),
    mayNeedVersion: hasDefaultVersion(sources) && controller?.includes('VERSION_NEUTRAL') === false,
  };
}

/** Such a version becomes a part of each path. */
export function hasDefaultVersion(sources: Sources): boolean {
  return [...sources.values()].some((text) =>
    /\.enableVersioning\([^;]*defaultVersion/u.test(withoutComments(text)),
  );
}

function readPrefix(
  files: readonly (readonly [path: string, code: string])[],
): Pick<HttpServer, 'prefix' | 'unclearPrefixIn'> {
  const calls = files.flatMap(([path, code]) =>
    Array.from(code.matchAll(PREFIX), ([, , literal, rest = '']) => ({ path, literal, rest })),
  );
  const [call] = calls;
  if (call === undefined) return { prefix: '', unclearPrefixIn: undefined };
  const segments = call.literal?.split('/').filter((segment) => segment !== '') ?? [];
  const isClear = calls.every(({ literal, rest }) => {
    const options = PLAIN_OPTIONS.exec(rest)?.[0];
    const isPlain = options !== undefined && !options.includes('health/cluster');
    return literal !== undefined && literal === call.literal && isPlain;
  });
  return {
    prefix: segments.map((segment) => `/${segment}`).join(''),
    unclearPrefixIn: isClear ? undefined : call.path,
  };
}

/** The manifests set `PORT`, so an application that reads it listens where they say. */
function readPort(listening: string): number | undefined {
  const [, literal] = /^\s*(?:\{\s*port:\s*)?([1-9]\d*)\s*[,)}]/u.exec(listening) ?? [];
  if (literal !== undefined) return Number(literal);
  return /^[^,]*\bPORT\b/u.test(listening) ? DEFAULT_PORT : undefined;
}

export function portOf({ port }: HttpServer): number {
  return port ?? DEFAULT_PORT;
}
