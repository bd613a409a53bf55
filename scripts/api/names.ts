// The options, variables, routes and metrics of a built checkout, one line each.
import 'reflect-metadata';
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { pathToFileURL } from 'node:url';
import { RequestMethod, type Type } from '@nestjs/common';

/** Imports a compiled file of a library. The types name what this script uses of it. */
type Load = <Module>(path: string) => Promise<Module>;
type Reader = { at: (option: string, variable: string) => unknown };
type Management = { forRoot(): { controllers: Type[] } };

const SYSTEMS = ['etcd', 'nats', 'postgres', 'redis'];
const STRATEGIES = ['gossip', 'static', 'file', 'dns', 'epmd', 'statefulset', 'kubernetes', 'ec2', 'ecs'];

export async function namesOf(root: string): Promise<string[]> {
  const load: Load = (path) => import(pathToFileURL(join(root, 'libs', path)).href);
  const metrics = [...textOf(join(root, 'libs/prometheus/src')).matchAll(/name: '(cluster_\w+)'/g)];
  // Leases and management read their variables only when they start.
  const sources = [...SYSTEMS, 'kubernetes', 'management'].map((lib) =>
    textOf(join(root, 'libs', lib, 'src')),
  );
  const variables = [
    ...sources.join().matchAll(/'(CLUSTER_(?:ETCD|NATS|POSTGRES|REDIS|KUBERNETES|MANAGEMENT)_\w+)'/g),
  ];
  const names = [
    ...variables.map(([, name]) => `variable ${name}`),
    ...(await settings(load)),
    ...(await routes(load)),
    ...metrics.map(([, name]) => `metric ${name}`),
  ];
  return [...new Set(names)].sort((a, b) => (a < b ? -1 : 1));
}

function textOf(folder: string): string {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) =>
    /(?<!\.spec|\.fixture)\.ts$/.test(file),
  );
  return files.map((file) => readFileSync(join(folder, file), 'utf8')).join('\n');
}

/** Many names are computed, so this records what the code reads. */
async function settings(load: Load): Promise<string[]> {
  const { resolveOptions } = await load<{ resolveOptions: (options: object, env: object) => unknown }>(
    'core/dist/internal.js',
  );
  const { OptionReader } = await load<{ OptionReader: { prototype: Reader } }>(
    'core/dist/options/option-reader.js',
  );
  const names: string[] = [];
  const at = OptionReader.prototype.at;
  OptionReader.prototype.at = function (option, variable) {
    names.push(`option ${option}`);
    return at.call(this, option, variable);
  };
  const get = (env: NodeJS.ProcessEnv, name: string | symbol): unknown => {
    if (String(name).startsWith('CLUSTER_')) names.push(`variable ${String(name)}`);
    return Reflect.get(env, name);
  };
  const choices = [...STRATEGIES, ...SYSTEMS].map((name) => ({ CLUSTER_STRATEGY: name }));
  for (const choice of choices) {
    try {
      resolveOptions({}, new Proxy({ ...choice, CLUSTER_INSECURE: 'true' }, { get }));
    } catch (error) {
      // Required settings are missing, which is reported after all were read.
      if ((error as { code?: string }).code !== 'CLUSTER_OPTIONS_INVALID') throw error;
    }
  }
  return names;
}

async function routes(load: Load): Promise<string[]> {
  const { ClusterManagementModule } = await load<{ ClusterManagementModule: Management }>(
    'management/dist/index.js',
  );
  const { DEFAULT_PATH } = await load<{ DEFAULT_PATH: string }>('management/dist/management-options.js');
  return ClusterManagementModule.forRoot().controllers.flatMap((controller) =>
    Object.values(Object.getOwnPropertyDescriptors(controller.prototype)).flatMap(({ value }) => {
      const method = RequestMethod[value && Reflect.getMetadata('method', value)];
      if (method === undefined) return [];
      const base = Reflect.getMetadata('path', controller);
      return [Reflect.getMetadata('path', value)]
        .flat()
        .map((path) => `route ${method} ${posix.resolve('/', DEFAULT_PATH, `./${base}`, `./${path}`)}`);
    }),
  );
}
