/** What the cluster loses when a node leaves or halts. The page shows it in its question, and the node judges by it, so this file is pure. */
import type { ClusterResponse, NodeResponse } from '../openapi/response-types.js';

export interface Seats extends Pick<ClusterResponse, 'engine' | 'quorum' | 'size' | 'voters'> {
  readonly nodes: readonly Pick<NodeResponse, 'name' | 'up' | 'role' | 'status' | 'leaving' | 'startedAt'>[];
}

const NAMES_MAX = 12;

/** The harm and its undo, in words; undefined if the cluster goes on. Nodes that are leaving or suspect count as gone. */
export function describeHarm(
  { engine, quorum, size, voters, nodes }: Seats,
  name: string,
  mode: 'leave' | 'halt',
): string | undefined {
  const members = nodes.filter(({ role }) => role === 'member');
  const live = members.filter(({ up }) => up);
  if (!live.some((node) => node.name === name)) return undefined;
  const going = new Set(
    live.filter(({ leaving, status }) => leaving || status === 'suspect').map((node) => node.name),
  ).add(name);
  const { list = [], margin = -1 } = voters ?? {};
  const lostVotes = list.filter((voter) => voter.up && going.has(voter.name));
  const costsQuorum =
    list.length > 0
      ? lostVotes.length > margin && lostVotes.some((voter) => voter.name === name)
      : live.length - going.size < quorum;
  const isLast = going.size === live.length;
  if (!isLast && (engine || !costsQuorum)) return undefined;

  const harm = isLast
    ? `${name} is the last node. Without it, all work stops: no node leads, and no job runs.`
    : 'The cluster then has no quorum: no node leads, jobs wait, and writes and locks fail.';
  // The list may have dropped a node that has left. Of those, the oldest have usually been replaced.
  const absent = members.filter(({ up }) => !up).sort((one, other) => other.startedAt - one.startedAt);
  const gone = [
    ...list.filter(({ up }) => !up),
    ...absent.slice(0, Math.max(0, size.expected - live.length)),
  ];
  const needed = engine ? [name] : [...new Set([...gone.map((node) => node.name), ...going])].sort();
  if (needed.length === 1)
    return `${harm} To undo it, ${mode === 'leave' ? `open the page of ${name} itself, and press Join again` : `start ${name} again`}.`;
  // A node comes back without its state, so a majority of live nodes is not enough.
  return (
    `${harm} To undo it, all of these must come back: ${needed.slice(0, NAMES_MAX).join(', ')}${needed.length > NAMES_MAX ? ' and others' : ''}. ` +
    'Open the page of each, and press Join again, or start it if its process has ended. If one cannot come back, press Recover in the overview.'
  );
}
