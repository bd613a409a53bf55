/** Everything that a seed determines before the run starts. Printed first. */
import { LEADERSHIP_DEFAULTS, MEMBERSHIP_DEFAULTS, seededRandom } from '@nest-cluster/protocol';
import type { LeadershipOptions, MembershipOptions, Random } from '@nest-cluster/protocol';
import type { NetworkQuality } from './conditions.js';
import { CALM } from './conditions.js';

export interface Settings {
  readonly seed: number;
  readonly minutes: number;
  readonly nodes: number;
  /** Either the size or the names of the voters are known (L5). */
  readonly size: number | undefined;
  readonly voters: readonly string[] | undefined;
  /** The nodes keep a list of voters (V1). Default: they are named or counted. */
  readonly listed?: boolean;
  /** Elections are opened, closed and moved. */
  readonly owners?: boolean;
  /** All nodes have the same host in their address, and differ by their ports. */
  readonly singleHost?: boolean | undefined;
  readonly membership: MembershipOptions;
  readonly leadership: LeadershipOptions;
  readonly network: NetworkQuality;
  /** Speed of each host's monotonic clock. There is one more host than nodes. */
  readonly rates: readonly number[];
  /** Offset of each host's wall clock from true time, in milliseconds. */
  readonly wallOffsets: readonly number[];
  /** Names of the allowed scenarios; default: all. */
  readonly scenarios: readonly string[] | undefined;
}

/** Settings that override those of the seed. */
export interface SettingsOverrides {
  readonly minutes?: number | undefined;
  readonly nodes?: number | undefined;
  readonly size?: number | undefined;
  readonly voters?: readonly string[] | undefined;
  readonly listed?: boolean | undefined;
  readonly owners?: boolean | undefined;
  readonly leaseMs?: number | undefined;
  readonly scenarios?: readonly string[] | undefined;
}

/** Number of hosts for the largest cluster of a seed, including a spare one. `--nodes` may need more. */
const HOSTS_DRAWN = 8;

const LEASES_MS = [800, 1_000, 2_000, 2_000, 4_000, 10_000];

const NETWORKS: readonly NetworkQuality[] = [
  CALM,
  CALM,
  { ...CALM, duplication: 0.05, reordering: 0.2, tail: 0.01, tailMs: 50 },
  { ...CALM, delayMs: 4, jitterMs: 4, loss: 0.01, reordering: 0.1, duplication: 0.02, retransmits: false },
];

export const nameOf = (index: number): string => `node-${index}@host-${index}`;

export function pick<T>(items: readonly [T, ...T[]] | readonly T[], random: Random): T {
  return items[Math.floor(random() * items.length)] as T;
}

export function settingsOf(seed: number, choice: SettingsOverrides = {}): Settings {
  const random = seededRandom(seed);
  const nodes = 3 + Math.floor(random() * 5);
  const votersKnown = random() < 0.5;
  const leaseMs = choice.leaseMs ?? pick(LEASES_MS, random);
  const network = pick(NETWORKS, random);
  const extreme = random() < 0.5;
  const drawRate = (): number => 1 + 0.01 * (extreme ? Math.sign(random() - 0.5) : 2 * random() - 1);
  const rates = Array.from({ length: HOSTS_DRAWN }, drawRate);
  const skewMs = random() < 0.5 ? 50 : 60_000;
  const drawWallOffset = (): number => Math.floor((2 * random() - 1) * skewMs);
  const wallOffsets = Array.from({ length: HOSTS_DRAWN }, drawWallOffset);
  const count = choice.nodes ?? nodes;
  const names = Array.from({ length: random() < 0.5 ? 3 : count }, (_, index) => nameOf(index));
  while (rates.length <= count) {
    rates.push(drawRate());
    wallOffsets.push(drawWallOffset());
  }
  const known =
    choice.voters ?? (votersKnown && !choice.listed && choice.size === undefined ? names : undefined);
  return {
    seed,
    minutes: choice.minutes ?? 10,
    nodes: count,
    size: known ? undefined : (choice.size ?? count),
    voters: known,
    ...(choice.listed && { listed: true }),
    ...(choice.owners && { owners: true }),
    membership: MEMBERSHIP_DEFAULTS,
    leadership: { ...LEADERSHIP_DEFAULTS, leaseMs, renewMs: leaseMs / 4, stallMs: leaseMs * 0.6 },
    network,
    rates: rates.slice(0, count + 1),
    wallOffsets: wallOffsets.slice(0, count + 1),
    scenarios: choice.scenarios,
  };
}

/** Number of votes that a leader needs, computed independently of the tested code. */
export function quorumOf({ size, voters, nodes }: Settings): number {
  return Math.floor((voters?.length ?? size ?? nodes) / 2) + 1;
}
