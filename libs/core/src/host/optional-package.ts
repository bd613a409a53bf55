/** Optional packages of the application, loaded on first use. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { isObject } from '../support/unknown-value.js';

interface Integration {
  /** Name after `@nest-cluster/`. */
  readonly package: string;
  /** The function that creates the strategy. Those for leases and stores have the same name with a suffix. */
  readonly factory: string;
  /** Package of the client; empty if none is needed. */
  readonly client: string;
}

/** Integrations with other systems, by the name that the environment uses. */
export const SYSTEMS = {
  kubernetes: { package: 'kubernetes', factory: 'kubernetes', client: '@kubernetes/client-node' },
  etcd: { package: 'etcd', factory: 'etcd', client: '' },
  nats: { package: 'nats', factory: 'nats', client: '@nats-io/transport-node' },
  postgres: { package: 'postgres', factory: 'postgres', client: 'pg' },
  redis: { package: 'redis', factory: 'redis', client: 'ioredis' },
  ec2: { package: 'aws', factory: 'ec2Tags', client: '@aws-sdk/client-ec2' },
  ecs: { package: 'aws', factory: 'ecsService', client: '@aws-sdk/client-ecs' },
} as const satisfies Readonly<Record<string, Integration>>;

export type SystemName = keyof typeof SYSTEMS;

const OPTION_OF_PART = {
  '': 'strategy',
  Lease: 'leadership.provider',
  Store: 'store.engine',
  Engine: 'engine',
} as const;

/** What a factory of this package returns, such as `redis()`, `redisLease()` or `redisStore()`; undefined without it. */
export function madeFor<Made>(
  system: SystemName,
  part: '' | 'Lease' | 'Store',
  isWanted: (value: unknown) => value is Made,
): Made | undefined {
  const { package: name, factory } = SYSTEMS[system];
  return madeBy(`@nest-cluster/${name}`, `${factory}${part}`, isWanted);
}

/** Rule for a system whose package is missing. Bundlers and Nx keep only the packages that the code imports. */
export function installationOf(system: SystemName, part: keyof typeof OPTION_OF_PART = ''): string {
  const { package: name, factory, client } = SYSTEMS[system];
  const call = `${factory}${part}(${part === 'Engine' ? '{ url }' : ''})`;
  return (
    `installed: add @nest-cluster/${name} in the same way as @nest-cluster/core${client && `, and npm install ${client}`}; ` +
    `in a bundle or with Nx, import { ${factory}${part} } from '@nest-cluster/${name}', and pass ${call} as the option ${OPTION_OF_PART[part]}`
  );
}

/** The result of the package's factory with this name, or undefined. */
function madeBy<Made, Factory extends string>(
  packageName: string,
  factory: Factory,
  isWanted: (value: unknown) => value is Made,
): Made | undefined {
  const found = { [factory]: exportOf(packageName, factory) };
  if (!hasMethod(found, factory)) return undefined;
  const made: unknown = found[factory]();
  return isWanted(made) ? made : undefined;
}

/**
 * The package's export with this name, or undefined. Resolves from the application's folders, because the
 * application installs the package.
 */
export function exportOf(packageName: string, name: string): unknown {
  for (const from of [process.argv[1], join(process.cwd(), 'package.json')]) {
    if (from === undefined) continue;
    try {
      const found: unknown = createRequire(from)(packageName);
      if (isObject(found) && name in found) return Reflect.get(found, name);
    } catch {
      // Cannot be resolved from here.
    }
  }
  return undefined;
}

export function hasMethod<Name extends string>(
  value: unknown,
  name: Name,
): value is Record<Name, (...args: never[]) => unknown> {
  return isObject(value) && typeof Reflect.get(value, name) === 'function';
}
