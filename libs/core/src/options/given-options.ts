/** Validates the result of an options factory before any option is read, and hides secrets from logs. */
import { inspect } from 'node:util';
import { ClusterError } from '@nest-cluster/protocol';
import type { ClusterOptions, StrategySource } from './cluster-options.js';
import { isSource } from './read-strategy.js';
import { isRecord } from '../support/unknown-value.js';

/**
 * Throws `CLUSTER_OPTIONS_INVALID` for values that are neither options nor a strategy. The value may come
 * from untyped configuration.
 */
export function optionsOf(given: ClusterOptions | StrategySource): ClusterOptions {
  const unchecked: unknown = given;
  if (isSource(unchecked)) return { strategy: unchecked };
  if (isRecord(unchecked)) return unchecked as ClusterOptions;
  throw new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    `useFactory of ClusterModule.forRootAsync() returned ${show(unchecked)}; it must return options, which may be {}, or a strategy`,
  );
}

const HIDDEN = '[secret]';

/**
 * The same options, but logs and `JSON.stringify` omit secrets. Code reads and copies them as before. An
 * object of a class stays the same object, because its getters may need private fields.
 */
export function hideSecrets<T>(given: T): T {
  if (!isRecord(given) || isSource(given)) return given;
  const isPlain = [Object.prototype, null].includes(Object.getPrototypeOf(given) as object | null);
  const options = isPlain ? { ...given } : given;
  const show = { value: () => withoutSecrets(options), configurable: true };
  return Object.isExtensible(options)
    ? Object.defineProperties(options, { toJSON: show, [inspect.custom]: show })
    : options;
}

function withoutSecrets(options: Readonly<Record<string, unknown>>): object {
  const { secret, certificates, engine } = options;
  return {
    ...options,
    ...(secret === undefined ? {} : { secret: HIDDEN }),
    ...(engine === undefined ? {} : { engine: HIDDEN }),
    ...(isRecord(certificates) ? { certificates: { ...certificates, key: HIDDEN } } : {}),
  };
}

/** Omits the text, which may be a secret. */
function show(value: unknown): string {
  if (value === undefined || value === null) return `nothing (${value})`;
  if (Array.isArray(value)) return 'a list';
  return `a ${typeof value}`;
}
