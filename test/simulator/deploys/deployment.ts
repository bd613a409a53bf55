/** The configuration that all nodes of a run have, as its seed decides. */
import { LEADERSHIP_DEFAULTS, seededRandom, type NodeMachineConfig } from '@nest-cluster/protocol';
import { pick, settingsOf, type Settings, type SettingsOverrides } from '../settings.js';
import { deriveVoting, type VotingSettings } from '../voting.js';

export const ENGINE_LEASE_MS = 3_000;
export const NODES_MAX = 12;

/** Enough for all nodes twice. Lost hosts return after each act. */
const HOSTS = 3 * NODES_MAX;

export interface Deployment {
  readonly size: number | undefined;
  readonly sizeMin: number;
  readonly hasEngine: boolean;
  readonly hasDisks: boolean;
  /** The names of the voters, in place of a list. */
  readonly voters?: readonly string[];
  readonly votersMax: number;
  readonly lostMajority: 'operator' | 'discovery';
  readonly singleHost?: boolean;
}

/** What a plain `forRoot()` has in development. */
export const SINGLE_HOST: Deployment = {
  size: undefined,
  sizeMin: 1,
  hasEngine: false,
  hasDisks: false,
  votersMax: 7,
  lostMajority: 'operator',
  singleHost: true,
};

const KINDS = [
  { size: 3, sizeMin: 2, hasEngine: false },
  { size: 1, sizeMin: 1, hasEngine: false },
  { size: 3, sizeMin: 1, hasEngine: false },
  { size: undefined, sizeMin: 1, hasEngine: false },
  { size: undefined, sizeMin: 2, hasEngine: false },
  { size: undefined, sizeMin: 1, hasEngine: true },
  { size: 3, sizeMin: 2, hasEngine: true },
] as const;

const NAMED = { ...KINDS[0], voters: ['node-a', 'node-b', 'node-c'] };

export function deploymentOf(seed: number, hasDisks = false): Deployment {
  const random = seededRandom(seed ^ 0xde);
  const kinds = hasDisks ? [...KINDS, NAMED] : KINDS;
  const kind = kinds[seed % kinds.length] ?? KINDS[0];
  return {
    ...kind,
    hasDisks,
    votersMax: pick([3, 7, 7], random),
    lostMajority: pick(['operator', 'discovery'] as const, random),
    ...(kind.hasEngine && kind.size && { sizeMin: pick([1, 2], random) }),
  };
}

export function deploySettings(
  seed: number,
  { size, voters, singleHost }: Deployment,
  overrides: SettingsOverrides,
): Settings {
  const drawn = settingsOf(seed, { leaseMs: LEADERSHIP_DEFAULTS.leaseMs, ...overrides, nodes: HOSTS });
  // The age of a cluster is measured by wall clocks.
  return { ...drawn, size, voters, singleHost, wallOffsets: drawn.wallOffsets.map((ms) => ms % 50) };
}

export function machineConfig(deployment: Deployment, config: NodeMachineConfig): NodeMachineConfig {
  const votes = !deployment.hasEngine;
  return {
    ...config,
    votes,
    leadership: { ...config.leadership, candidate: votes },
    ...votingOf(deployment).machine,
  };
}

export function votingOf(deployment: Deployment): VotingSettings {
  return deriveVoting({ ...deployment, engineLeaseMs: deployment.hasEngine ? ENGINE_LEASE_MS : undefined });
}
