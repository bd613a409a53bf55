/** Turns the option `engine` into a `ClusterEngine`. The package of a URL or a client is loaded on demand. */
import type { ClusterEngine } from '../backend/cluster-engine.js';
import { didYouMean } from '../support/nearest-name.js';
import { unquoted } from '../support/typed-value.js';
import { isObject } from '../support/unknown-value.js';
import type { OptionReader } from './option-reader.js';
import { exportOf, installationOf } from '../host/optional-package.js';
import { readPastedUrl } from './pasted-url.js';

type EngineName = 'etcd' | 'nats' | 'postgres' | 'redis';
type Choice = readonly [name: EngineName, options: object];

const SCHEMES: ReadonlyMap<string, EngineName> = new Map([
  ['postgres', 'postgres'],
  ['postgresql', 'postgres'],
  ['redis', 'redis'],
  ['rediss', 'redis'],
  ['nats', 'nats'],
  ['tls', 'nats'],
  ['etcd', 'etcd'],
  ['etcds', 'etcd'],
]);

const URL_RULE =
  'a URL that begins with postgres://, redis://, rediss://, nats://, tls://, etcd:// or etcds://';
const CLIENT_RULE =
  'a URL, the result of a function such as postgresEngine(), or a client of pg, postgres, ioredis, redis or @nats-io/transport-node';

/** Undefined for the mesh. A problem never shows the value, because a URL and a client contain the password. */
export function readEngine(reader: OptionReader): ClusterEngine | undefined {
  const inCode = reader.at('engine', 'CLUSTER_ENGINE');
  // Configuration gives an empty text for a missing value.
  const setting = inCode.given === '' ? { ...inCode, given: undefined } : inCode;
  const value = reader.given(setting);
  if (value === undefined) return undefined;
  const given = value instanceof URL ? value.href : value;
  reader.overrides(setting, (text) => text === given);
  const refuse = (rule: string): undefined => {
    reader.problem({ ...setting, given: '(hidden)' }, rule);
  };
  const choice = typeof given === 'string' ? chooseByUrl(unquoted(given.trim())) : chooseByClient(given);
  if (choice === undefined) return isEngine(given) ? given : refuse(CLIENT_RULE);
  if (typeof choice === 'string') return refuse(choice);
  const [name, options] = choice;
  const create = exportOf(`@nest-cluster/${name}`, `${name}Engine`);
  const engine: unknown =
    typeof create === 'function' ? Reflect.apply(create, undefined, [options]) : undefined;
  return isEngine(engine) ? engine : refuse(installationOf(name, 'Engine'));
}

/** Returns the broken rule if there is no choice. */
function chooseByUrl(text: string): Choice | string {
  const pasted = readPastedUrl(text);
  if (pasted?.rule !== undefined) return pasted.rule;
  // The URLs of NATS and etcd have no other spellings, and their packages check them.
  const [, written = '', rest = ''] = /^([a-z]+)(:\/\/.*)$/i.exec(pasted?.url ?? text) ?? [];
  const scheme = written.toLowerCase();
  const name = SCHEMES.get(scheme);
  if (name === undefined) return URL_RULE + (scheme && didYouMean(scheme, [...SCHEMES.keys()]));
  return [name, { url: scheme + rest }];
}

function chooseByClient(client: unknown): Choice | undefined {
  if (offers(client, 'duplicate')) return ['redis', { client }];
  if (offers(client, 'requestMany')) return ['nats', { connection: client }];
  return offers(client, 'query') || offers(client, 'unsafe') ? ['postgres', { client }] : undefined;
}

function isEngine(value: unknown): value is ClusterEngine {
  return offers(value, 'connect') && typeof Reflect.get(value, 'name') === 'string';
}

/** The client of `postgres` is a function. */
function offers(value: unknown, method: string): value is object {
  return (isObject(value) || typeof value === 'function') && typeof Reflect.get(value, method) === 'function';
}
