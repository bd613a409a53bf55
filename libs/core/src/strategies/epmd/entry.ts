/**
 * Data that a node registers with its name at the port mapper. Nodes of the same cluster recognize it by
 * this.
 */
import type { StrategyContext } from '../../backend/cluster-strategy.js';
import { isHost, isWildcard } from '../../support/contact-point.js';
import type { Registration } from './registrar.js';

export interface EpmdEntry {
  readonly cluster: string;
  readonly incarnation: string;
  /** Advertised host of the node; undefined if it is the host of its port mapper. */
  readonly host: string | undefined;
}

const NAME_LENGTH_MAX = 200;

/**
 * The node's name up to `@`, as Erlang registers it. If another program on the host has that name, a part of
 * the incarnation is appended.
 */
export function writeEntry({ cluster, self }: StrategyContext): Registration {
  const readable =
    self.name
      .split('@', 1)[0]
      ?.replace(/[^\w.-]/g, '-')
      .slice(0, NAME_LENGTH_MAX) || 'node';
  const extra = JSON.stringify({ nestCluster: cluster, incarnation: self.incarnation, host: self.host });
  return {
    names: [readable, `${readable}-${self.incarnation.slice(0, 8)}`],
    port: self.port,
    extra: Buffer.from(extra),
  };
}

/** Undefined for entries of other programs. */
export function readEntry(extra: Buffer): EpmdEntry | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(extra.toString());
  } catch {
    return undefined;
  }
  if (typeof parsed !== 'object' || parsed === null) return undefined;
  const { nestCluster: cluster, incarnation, host }: Partial<Record<string, unknown>> = { ...parsed };
  if (typeof cluster !== 'string' || typeof incarnation !== 'string') return undefined;
  return { cluster, incarnation, host: isHost(host) && !isWildcard(host) ? host : undefined };
}
