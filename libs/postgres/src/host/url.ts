/** What the URLs of providers and ORMs contain, and `pg` does not read. */
import { isRecord } from '@nest-cluster/core/engine';
import type { PostgresClient } from './client.js';

/** The schema of the application's tables, if its URL or the configuration of its client names one. */
export function schemaOfApplication(access: PostgresClient | string): string | undefined {
  if (typeof access === 'string') return schemaIn(parametersOf(access));
  const config: unknown = Reflect.get(access, 'options') ?? Reflect.get(access, 'connectionParameters');
  if (!isRecord(config)) return undefined;
  const { connectionString, connection } = config;
  const ofUrl = typeof connectionString === 'string' ? parametersOf(connectionString) : {};
  // Postgres.js keeps the parameters of its URL in `connection`.
  return schemaIn({ options: config['options'], ...(isRecord(connection) && connection), ...ofUrl });
}

/** One URL for each host. `pg` would take the word `system`, which stands for the usual authorities, for the name of a file. */
export function urlsForPg(url: string): readonly string[] {
  const [, start = url, hosts = '', rest = ''] = /^(.*?\/\/(?:[^/?#]*@)?)([^/?#]*)(.*)$/s.exec(url) ?? [];
  const mode = parametersOf(url)['sslmode'] ?? 'verify-full';
  const end = rest.replace(/(?<=[?&])sslrootcert=system(?=&|$)/, `sslmode=${mode}`);
  return hosts.split(',').map((host) => start + host + end);
}

function parametersOf(url: string): Readonly<Record<string, string>> {
  return Object.fromEntries(new URLSearchParams(/\?([^#]*)/.exec(url)?.[1]));
}

/** Prisma writes `schema`, and JDBC `currentSchema`. The server reads a search path, in which unquoted names have no case. */
function schemaIn(parameters: Readonly<Record<string, unknown>>): string | undefined {
  const { schema, currentSchema, search_path: direct, options } = parameters;
  if (typeof schema === 'string' && schema !== '') return schema;
  const inOptions = /(?:-c\s*|--)search[_-]path=((?:\\.|\S)+)/.exec(String(options))?.[1];
  const path = currentSchema ?? direct ?? inOptions?.replaceAll(/\\(.)/g, '$1');
  if (typeof path !== 'string') return undefined;
  return path
    .split(',')
    .map((item) => /^\s*"(.*)"\s*$/.exec(item)?.[1] ?? item.trim().toLowerCase())
    .find((name) => name !== '' && name !== '$user');
}
