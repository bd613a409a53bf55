/** The voters as applications and operators see them. */
import { hasVote, isUp } from '@nest-cluster/protocol';
import type { ClusterView } from '../../backend/control-plane.js';
import { NO_VOTERS, type ClusterVoters } from '../../coordination/standing.js';

/** `named`: the voters of the deployment, if it fixes them. */
export function votersOf(
  { voting, members, quorum, abstainingVoters }: ClusterView,
  named: ReadonlySet<string> | undefined,
): ClusterVoters {
  if (voting === undefined) return NO_VOTERS;
  const live = members.filter(isUp).map(({ node }) => node);
  const up = new Set(live.map(({ incarnation }) => incarnation));
  const list = (voting.list?.voters ?? live.filter((node) => hasVote(named, node)))
    .map(({ name, incarnation }) => ({ name, incarnation, up: up.has(incarnation) }))
    .sort((one, other) => (one.name < other.name ? -1 : 1));
  const abstaining = list.filter(({ incarnation }) => abstainingVoters.includes(incarnation)).length;
  return {
    list,
    margin: quorum === Infinity ? -1 : voting.votersUp - abstaining - quorum,
    missing: [...new Set(voting.missing)].sort(),
  };
}
