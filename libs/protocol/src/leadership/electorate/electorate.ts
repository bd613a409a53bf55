/**
 * The voters, and the size of a quorum (L5). It is never a majority of only the nodes that are currently up.
 */
import type { Guarantee } from '../../event.js';
import type { Ballot, VoterConfiguration, VoterRecord } from '../../message.js';
import type { Incarnation, NodeInfo, NodeName } from '../../node.js';
import type { Seat } from '../../voter-list.js';
import type { View } from '../live-members.js';

export interface Electorate {
  readonly guarantee: Guarantee;
  /** Number of expected nodes (M7). */
  readonly expected: number;
  /** Number of distinct votes needed; Infinity while it is unknown. */
  readonly quorum: number;
  /** Maximum number of voters; Infinity if it is unknown. */
  readonly votersMax: number;
  /**
   * Time without a new contact after which new nodes have found all others, in milliseconds. 0 if the voters
   * are known by name.
   */
  readonly contactMs: number;
  /** Identifies this node's vote across restarts; undefined without a vote. */
  voterId(node: NodeInfo): string | undefined;
  /** Handles a changed view, or the progress of time. */
  observe(view: View, now: number): void;
  nextDeadline(): number;
  /** The process of a node that is down has ended, so it does not run behind a partition. */
  processEnded(node: NodeInfo, now: number): void;
  /** The voters that are out of contact, if a quorum were possible without them (V8). */
  missing(): readonly NodeName[];
  /** The nodes that this one has met, and that may still run: their number, and the names of those out of contact. */
  readonly met?: { readonly count: number; readonly lost: readonly NodeName[] };
  /** After a recovery, a step that was under way no longer needs the previous quorum. */
  restartSteps?(): void;
  /** The list of voters for requests; undefined while the nodes are counted (V1). */
  readonly record?: VoterRecord | undefined;
  /** The leader should renew now, to change the list. */
  readonly hasChange?: boolean;
  /** Whether these are the right voters. Their number is compared with `quorum`. */
  isQuorum?(voterIds: ReadonlySet<string>): boolean;
  /** The configuration for requests; undefined if none was ever agreed on. */
  readonly configuration: VoterConfiguration | undefined;
  /** `isLong`: there has been no leader for a long time, so the configuration may be wrong. `seats`: those of a first list. */
  setLeaderless(isLong: boolean, seats?: readonly Seat[]): void;
  /** A later term has changed the configuration, so the leader of this term can no longer change it. */
  isOutdated(token: number): boolean;
  /**
   * Called by the leader before each accept request. Sets its version to this term, then changes it by one
   * node at a time.
   */
  amend(token: number, now: number, ballot: Ballot): void;
  /** A quorum accepted a request with this configuration. */
  onGranted(configuration: VoterConfiguration | undefined): void;
  /** Adopts a newer configuration. Returns false if this node must not vote for a request with this configuration. */
  allows(configuration: VoterConfiguration | undefined): boolean;
  /** A voter rejected a request, because it has this configuration. */
  onRejected(configuration: VoterConfiguration, by: Incarnation, now: number): void;
  /** The configuration in the answer of a voter that rejects a request. */
  configurationForRejection(): VoterConfiguration | undefined;
}
