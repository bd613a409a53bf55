/** Chooses from the options and the strategy how the voters are known: by name, by their number, or as a list (V1, V6). */
import { fewestToBlock, isMajority, majority, type ListOptions } from '@nest-cluster/protocol';
import type { ControlPlaneConfig } from './control-plane/config.js';
import type { OwnLeadershipProvider } from '../backend/leadership-provider.js';
import type { StrategyFacts } from '../options/strategy-facts.js';
import type { ClusterOptions } from '../options/cluster-options.js';

const VOTERS_MAX = 7;
/** More voters fit neither into the lease of an engine, nor into each request for votes. With a larger `size`, the nodes are counted. */
const LISTED_SIZE_MAX = 64;

const LISTS_ALL =
  'Discovery must list every running node. Nodes that miss the others in it, or cannot reach them for their first 30 s, form a second cluster.';
const SINGLE_HOST =
  'All nodes must run on this host. A node that starts while all others are paused for 30 s forms a second cluster.';
const REPLACED =
  'If new nodes replace a majority of the voters, and discovery lists no node that does not respond, the missing voters count as ended.';
const SIZED =
  'If more than size nodes run during a partition, new nodes may form a second quorum: when discovery misses the other side, or when they reach no running node for their first 30 s.';
const REFUSED =
  'An address on another host that refuses connections for 15 s counts as vacant. Firewalls between nodes must drop packets, not reject them.';
const OLD_COPIES =
  'If most nodes start on old copies of their directories, the cluster lacks the later writes until a node with a newer directory joins them.';
const BY_SIZE =
  'Missing voters count as ended once size nodes have been up for 30 s. If they are only cut off, two nodes lead.';
const BY_DISCOVERY =
  'Voters that discovery has not listed for 30 s count as ended. If they still run, two nodes may lead.';

interface VotingOptions extends Pick<
  ClusterOptions,
  'size' | 'sizeMin' | 'votersMax' | 'lostMajority' | 'singleHost'
> {
  readonly leadershipProvider: Pick<OwnLeadershipProvider, 'listKeeper'> | undefined;
  readonly disk?: unknown;
}

/** Undefined if the voters are named or counted. */
export function listOptions(options: VotingOptions, facts: StrategyFacts): ListOptions | undefined {
  if (!hasList(options, facts)) return undefined;
  const { size = 0, sizeMin = majority(size), votersMax = Math.max(VOTERS_MAX, size, sizeMin) } = options;
  return {
    size: options.size,
    sizeMin,
    votersMax,
    engineLeaseMs: options.leadershipProvider?.listKeeper?.leaseMs,
  };
}

export function votingConfig(
  options: VotingOptions,
  facts: StrategyFacts,
): NonNullable<ControlPlaneConfig['voting']> {
  // A majority of named voters cannot miss a running cluster.
  if (areNamed(facts)) return {};
  const { size, leadershipProvider } = options;
  const sizeMin = listOptions(options, facts)?.sizeMin;
  const isOwnList = sizeMin !== undefined && leadershipProvider === undefined;
  return {
    ...(sizeMin !== undefined && { sizeMin }),
    lostMajority: recoversByDiscovery(options, facts)
      ? 'discovery'
      : recoversBySize(options, facts)
        ? 'size'
        : 'operator',
    search: {
      listenMs: facts.listenMs ?? 0,
      listsAll: facts.listsAll === true,
      ...(options.singleHost && facts.listsAll && { isSingleHost: true }),
      needsAnswer: isOwnList && size === undefined,
      nodesMin: isOwnList && size !== undefined ? fewestToBlock(sizeMin, size) : 0,
    },
  };
}

/** What the guarantee of the nodes' own votes depends on. */
export function assumptionsOf(options: VotingOptions, facts: StrategyFacts): string[] {
  const { size, sizeMin = Infinity } = options;
  // Among `size` nodes, two quorums with a majority of them overlap, whatever discovery lists.
  const ofList =
    size === undefined
      ? options.singleHost
        ? [SINGLE_HOST]
        : [LISTS_ALL, REPLACED, REFUSED]
      : isMajority(sizeMin, size)
        ? [SIZED, REFUSED]
        : [SIZED, REPLACED, REFUSED];
  return [
    ...(hasList(options, facts) ? ofList : []),
    ...(options.disk === undefined ? [] : [OLD_COPIES]),
    ...(recoversBySize(options, facts) ? [BY_SIZE] : []),
    ...(recoversByDiscovery(options, facts) ? [BY_DISCOVERY] : []),
  ];
}

/** Log lines about given options that have no effect. */
export function unusedVotingOptions(options: VotingOptions, facts: StrategyFacts): string[] {
  const needed = options.leadershipProvider
    ? `a provider from registerLease(), and a size of at most ${LISTED_SIZE_MAX}`
    : 'size, or a strategy that lists all nodes';
  const why = (need: string): string =>
    areNamed(facts) ? 'the strategy names the voters' : `it needs ${need}`;
  const lines: string[] = [];
  if (!hasList(options, facts)) {
    if (options.sizeMin !== undefined) lines.push(`sizeMin (CLUSTER_SIZE_MIN) has no effect: ${why(needed)}`);
    if (options.votersMax !== undefined)
      lines.push(`votersMax (CLUSTER_VOTERS_MAX) has no effect: ${why(needed)}`);
  }
  if (options.lostMajority === 'discovery' && !recoversByDiscovery(options, facts))
    lines.push(
      `lostMajority (CLUSTER_LOST_MAJORITY) has no effect: ${why('a strategy that lists all nodes')}`,
    );
  if (options.lostMajority === 'size' && !recoversBySize(options, facts))
    lines.push(
      `lostMajority (CLUSTER_LOST_MAJORITY) has no effect: ${why(`a size of at most ${LISTED_SIZE_MAX}`)}`,
    );
  return lines;
}

function hasList(
  { size, sizeMin, votersMax, leadershipProvider }: VotingOptions,
  facts: StrategyFacts,
): boolean {
  if (areNamed(facts)) return false;
  if (leadershipProvider !== undefined)
    return leadershipProvider.listKeeper !== undefined && (size ?? sizeMin ?? 0) <= LISTED_SIZE_MAX;
  if (size === undefined) return facts.listsAll === true;
  return size <= LISTED_SIZE_MAX || (sizeMin ?? votersMax) !== undefined;
}

/** Gossip lists exactly the nodes of one side of a partition. */
function recoversByDiscovery({ lostMajority }: VotingOptions, facts: StrategyFacts): boolean {
  return lostMajority === 'discovery' && facts.listsAll === true && !areNamed(facts);
}

function recoversBySize(options: VotingOptions, facts: StrategyFacts): boolean {
  return options.lostMajority === 'size' && options.size !== undefined && hasList(options, facts);
}

function areNamed({ voters = [] }: StrategyFacts): boolean {
  return voters.length > 0;
}
