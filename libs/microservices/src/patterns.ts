/** Wildcards in the patterns of handlers, as globs of the bus. */
import { redisGlob, starGlob } from '@nest-cluster/core/internal';

/** The transport whose wildcards apply. Nest's TCP transport has none. */
export type Wildcards = 'nats' | 'redis' | 'none';

/** Undefined if the pattern matches only itself, as objects do. */
export function globOf(pattern: string, wildcards: Wildcards): string | undefined {
  if (wildcards === 'none' || pattern.startsWith('{')) return undefined;
  if (wildcards === 'redis') return /[*?[\\]/.test(pattern) ? redisGlob(pattern) : undefined;
  const parts = pattern.split('.');
  const isOpen = parts.at(-1) === '>';
  if (!isOpen && !pattern.includes('*')) return undefined;
  const globs = parts.map((part) => (part === '*' ? '+' : starGlob(part)));
  return (isOpen ? [...globs.slice(0, -1), '?*'] : globs).join('.');
}
