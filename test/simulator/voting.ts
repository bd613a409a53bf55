/** The settings of the voters, as the product derives them from the options and the strategy of an application. */
import { listOptions, votingConfig } from '@nest-cluster/core/internal';
import type { ListOptions, LostMajority, NodeMachineConfig } from '@nest-cluster/protocol';

export interface VotingChoices {
  readonly size: number | undefined;
  readonly sizeMin?: number;
  readonly votersMax?: number;
  readonly lostMajority?: LostMajority;
  readonly voters?: readonly string[] | undefined;
  /** Set if an engine keeps the lease. */
  readonly engineLeaseMs?: number | undefined;
}

export interface VotingSettings {
  readonly machine: Pick<NodeMachineConfig, 'sizeMin' | 'search' | 'lostMajority'>;
  readonly list: ListOptions | undefined;
}

export function deriveVoting({ voters, engineLeaseMs, ...choices }: VotingChoices): VotingSettings {
  const leadershipProvider =
    engineLeaseMs === undefined
      ? undefined
      : { listKeeper: { keep: (): void => undefined, leaseMs: (): number => engineLeaseMs } };
  const options = { ...choices, leadershipProvider };
  const facts = { listsAll: true, carriesPort: true, problems: [], ...(voters && { voters }) };
  return { machine: votingConfig(options, facts), list: listOptions(options, facts) };
}
