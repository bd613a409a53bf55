/** State of one known node, which may be this node itself. */
import type { Member } from '../../event.js';
import type { AliveClaim, Claim, SuspectClaim } from '../../message.js';
import type { Incarnation, NodeInfo, NodeStatus } from '../../node.js';
import type { Timer } from '../timer-queue.js';

export interface MemberRecord {
  node: NodeInfo;
  /** The current claim. */
  claim: Claim;
  /** Status according to the current claim. */
  status: NodeStatus;
  /** From the last alive claim. */
  degraded: boolean;
  /** There is an open link to it. */
  linked: boolean;
  /** A link to it has closed, or a dial to it has failed. Until then, a pending dial may be older than its process. */
  wasTried: boolean;
  /** This node receives messages from it directly. */
  seen: boolean;
  /** Wall clock time at which it last came up, in milliseconds. */
  upSince: number;
  /** It was up here, and was then declared failed. */
  failedHere: boolean;
  /** Monotonic time of its last message. */
  receivedAt: number;
  /** Monotonic time before which its link is not reopened. */
  redialAt: number;
  /** Monotonic time of its last message or probe. The member with the oldest one is probed next. */
  freshAt: number;
  /** Monotonic time since which its digest differs from ours; 0 if they agree. */
  differsSince: number;
  /** Monotonic time of the last push/pull response to it. */
  pushPullAt: number;
  /** Index among the live members; -1 for this node and for members that are down. */
  slot: number;
  /** Hash of its incarnation. */
  readonly print: number;
  /** Timer that deletes the record of a member that is down. */
  forget: Timer | null;
  /** Cached public view; null if it must be rebuilt. */
  member: Member | null;
}

export function statusOf(claim: Claim): NodeStatus {
  if (claim.kind !== 'alive') return claim.kind;
  return claim.degraded ? 'degraded' : 'up';
}

export function memberOf(record: MemberRecord): Member {
  record.member ??= {
    node: record.node,
    status: record.status,
    upSince: record.upSince,
    seen: record.seen,
  };
  return record.member;
}

export function alive(node: NodeInfo, version: number, degraded: boolean): AliveClaim {
  return { kind: 'alive', node, version, degraded };
}

export function suspect(node: NodeInfo, version: number, by: Incarnation): SuspectClaim {
  return { kind: 'suspect', node, version, by };
}
