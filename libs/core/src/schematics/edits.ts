/**
 * Changes of source files by `nest add`.
 */

/** Makes a change that knows only `\n`, and keeps the line ends of the file. Git for Windows checks files out with `\r\n`. */
export function keepingLineEnds(text: string, change: (text: string) => string): string {
  const plain = text.replaceAll('\r\n', '\n');
  const changed = change(plain);
  if (changed === plain) return text;
  return text.includes('\r\n') ? changed.replace(/\r?\n/gu, '\r\n') : changed;
}

/** Adds the import of `names` after the other imports. */
export function withImport(text: string, names: string, from: string): string {
  const last = [...text.matchAll(/^import .*$|^\} from .*$/gmu)].at(-1);
  const end = last === undefined ? 0 : last.index + last[0].length;
  const line = `import { ${names} } from '${from}';`;
  return end === 0 ? `${line}\n${text}` : `${text.slice(0, end)}\n${line}${text.slice(end)}`;
}

export function enablesShutdownHooks(text: string): boolean {
  return withoutComments(text).includes('enableShutdownHooks');
}

/** The name of the signal may come from a list, and some packages listen to it for the application. */
export function handlesSigterm(text: string): boolean {
  const code = withoutComments(text);
  return (
    (/\bSIGTERM\b/u.test(code) && /\bprocess\s*\.(?:on|once|addListener|prepend\w+)\(/u.test(code)) ||
    /['"](?:close-with-grace|(?:http|nestjs)-graceful-shutdown|@godaddy\/terminus|lightship)['"]/u.test(code)
  );
}

export function withoutComments(text: string): string {
  return text.replace(/^[ \t]*\/\*[^]*?\*\/|(?<!\S)\/\/.*/gmu, '');
}

/** Adds `app.enableShutdownHooks()` after the statement that creates the application, if there is one. */
export function withShutdownHooks(text: string): string {
  if (enablesShutdownHooks(text)) return text;
  // The statement ends with the first line of its own depth that closes a call, with or without a semicolon.
  const created =
    /^([ \t]*)(?:const|let) (\w+)[^=\n]*=\s*await NestFactory\.create(?:.*|.*\n(?:\1[ \t].*\n|\n)*\1[}\])]*|[^;]*(?=\);))\);?[ \t]*(?:\/\/.*)?\n(?!\s*\.)/mu.exec(
      text,
    );
  if (created === null) return text;
  const [statement, indent = '', app = 'app'] = created;
  const end = created.index + statement.length;
  return `${text.slice(0, end)}${indent}${app}.enableShutdownHooks();\n${text.slice(end)}`;
}

/** Closes the application in the end-to-end test that Nest 11 generates. An open node would keep Jest from ending. */
export function withClose(text: string): string {
  const code = withoutComments(text);
  // Only the generated test is sure to have the hooks as globals.
  if (/\.close\(|from ['"](?:vitest|@jest\/globals|node:test)['"]/u.test(code)) return text;
  // A hook of the user may close the application through a helper, or need it open to clean up.
  if (/\bafter(?:Each|All)\(/u.test(code)) return text;
  return text.replace(
    /^( {2}| {4}|\t)before(Each|All)\(.*\n(?:\1[ \t].*\n|\n)*?\1[ \t]+(\w+) = \w+\.createNestApplication\b.*\n(?:\1[ \t].*\n|\n)*\1\}.*\n/mu,
    '$&\n$1after$2(async () => {\n$1$1await $3.close();\n$1});\n',
  );
}

/** Keeps the paths of the probes free of the application's default version. */
export function withoutVersion(controller: string): string {
  return controller
    .replace('Controller, Get }', 'Controller, Get, VERSION_NEUTRAL }')
    .replace("('health/cluster')", "({ path: 'health/cluster', version: VERSION_NEUTRAL })");
}

/** JavaScript has no types by which Nest could inject. */
export function inJavaScript(controller: string): string {
  return controller
    .replace('{ Controller, Get', '{ Controller, Dependencies, Get')
    .replace('export class', '@Dependencies(HealthCheckService, ClusterHealthIndicator)\n$&')
    .replace(
      /constructor\([^]*?\{\}/u,
      'constructor(health, cluster) {\n    this.health = health;\n    this.cluster = cluster;\n  }',
    );
}

/** The controller for readiness and liveness checks. */
export const HEALTH_CONTROLLER = `import { Controller, Get } from '@nestjs/common';
import { HealthCheck, HealthCheckService } from '@nestjs/terminus';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';

@Controller('health/cluster')
export class ClusterHealthController {
  constructor(
    private readonly health: HealthCheckService,
    private readonly cluster: ClusterHealthIndicator,
  ) {}

  @Get('ready')
  @HealthCheck()
  ready() {
    return this.health.check([() => this.cluster.isReady('cluster')]);
  }

  @Get('live')
  @HealthCheck()
  live() {
    return this.health.check([() => this.cluster.isLive('cluster')]);
  }
}
`;
