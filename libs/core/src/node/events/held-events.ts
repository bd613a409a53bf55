/**
 * What a node has seen between an early join and its bootstrap hooks (N17). The application's listeners then get the state of that
 * moment, like those of a node that has only just joined. What has ended in the meantime is left out, which also bounds this list.
 */
import type { ClusterEvent } from './cluster-event.js';

const ENDS = /^(nodeDown|groupLeft|leadershipLost|electionLost|nameFreed)$/;

export class HeldEvents {
  private readonly latest = new Map<string, ClusterEvent>();

  add(event: ClusterEvent): void {
    const subject = subjectOf(event);
    this.latest.delete(subject);
    if (!ENDS.test(event.type)) this.latest.set(subject, event);
  }

  list(): ClusterEvent[] {
    return [...this.latest.values()];
  }
}

/** A beginning and its end have the same subject. */
function subjectOf(event: ClusterEvent): string {
  const kind = event.type.replace(/(Up|Down|Joined|Left|Acquired|Lost|Taken|Freed)$/, '');
  if (event.type === 'nodeUp' || event.type === 'nodeDown') return `${kind} ${event.node.incarnation}`;
  if ('group' in event) return `${kind} ${event.group} ${event.member}`;
  return 'election' in event ? `${kind} ${event.election}` : kind;
}
