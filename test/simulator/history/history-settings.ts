/** Settings of a written history. All others are the calmest possible. */
import { LEADERSHIP_DEFAULTS, MEMBERSHIP_DEFAULTS } from '@nest-cluster/protocol';
import type { StoreOptions } from '@nest-cluster/protocol';
import { CALM } from '../conditions.js';
import type { Settings } from '../settings.js';

/** Options of a written history. */
export interface HistoryOptions {
  /** Names of the nodes, one letter each. */
  readonly nodes: string;
  /** Seed of all random numbers. Default: 1. */
  readonly seed?: number;
  /** Configured size. Default: the number of nodes; `null` if it is not configured. */
  readonly size?: number | null;
  /** The nodes with a vote; default: all. */
  readonly voters?: string;
  /** Duration of a lease, in milliseconds. Default: 2,000. */
  readonly leaseMs?: number;
  /** Options of the store that differ from the defaults. */
  readonly store?: Partial<StoreOptions>;
  /** Offset of each node's wall clock from true time, in milliseconds. Default: 0. */
  readonly clocks?: Readonly<Record<string, number>>;
}

/** Number of additional hosts, for nodes that are started later. */
const SPARE_HOSTS = 4;

export function settingsOf({
  nodes,
  seed = 1,
  size = nodes.length,
  voters,
  leaseMs = 2_000,
  clocks = {},
}: HistoryOptions): Settings {
  const hosts = Array.from({ length: nodes.length + SPARE_HOSTS }, (_, index) => nodes[index] ?? '');
  return {
    seed,
    minutes: 0,
    nodes: nodes.length,
    size: voters === undefined ? (size ?? undefined) : undefined,
    voters: voters?.split(''),
    membership: MEMBERSHIP_DEFAULTS,
    leadership: { ...LEADERSHIP_DEFAULTS, leaseMs, renewMs: leaseMs / 4, stallMs: leaseMs * 0.6 },
    network: CALM,
    rates: hosts.map(() => 1),
    wallOffsets: hosts.map((name) => clocks[name] ?? 0),
    scenarios: undefined,
  };
}
