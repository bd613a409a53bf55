/** Which node runs a job (C6). Nodes may disagree for a moment: the claim in the record decides who runs a tick. */
import { ownerOf } from '../rendezvous.js';

/** The incarnation that runs the job. `ready`: those that have it and take work. Nothing runs without a leader. */
export function runnerOf(
  job: string,
  leader: { readonly incarnation: string; readonly hasJob: boolean } | null,
  ready: Iterable<string>,
): string | undefined {
  if (leader === null) return undefined;
  return leader.hasJob ? leader.incarnation : ownerOf(job, ready);
}
