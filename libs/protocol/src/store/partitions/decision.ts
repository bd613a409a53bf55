/**
 * Decides one choice per partition (P4). The leader proposes a decree, and a quorum of voters reserves the sides for it. A voter
 * accepts no other decree for reserved sides, and any two quorums share a voter. The leader decides within `DECISION_MS` or never,
 * and reservations last longer. No other leader completes a proposal, because the sides may have changed meanwhile.
 *
 *   proposal   accepted by a quorum   learned by a quorum and by the sides that stay   `DECISION_MS` have passed
 *   proposed   decided                                                                 refused
 *   decided                           answered                                         refused; the decree still spreads
 */
import { elapsedMs, type Instant } from '../../instant.js';
import type { Core } from '../core.js';
import type { Decree, RefusalCode } from '../message.js';
import { isLinked, type Peer } from '../replication/peers.js';
import { createDecree } from './create-decree.js';
import { isSameChoice, type ChoiceRequest, type DecreeRecords } from './decree-records.js';
import { incarnationsOf, isOnOne, sideOf } from './decrees.js';
import { reachedByMajority } from '../../voter-list.js';

export interface ChoiceRefusal {
  readonly code: RefusalCode;
  readonly reason: string;
}

type ChoiceAnswer = (refusal: ChoiceRefusal | null) => void;

interface Proposal {
  readonly stage: 'proposed' | 'decided';
  readonly decree: Decree;
  readonly since: Instant;
  /** The peers that have accepted the proposal, or have learned of the decision. */
  readonly confirmed: Set<Peer>;
  readonly answers: ChoiceAnswer[];
}

/** Timeout of a choice, in milliseconds. It includes pauses and suspends of the leader. */
export const DECISION_MS = 6_000;
/** Maximum number of proposals, and of requests that wait for one. */
const WAITING_MAX = 64;

export class Decision {
  private readonly proposals = new Map<string, Proposal>();
  private sequence = 0;
  private retryAt = Infinity;

  constructor(
    private readonly core: Core,
    private readonly records: DecreeRecords,
    /** Called when a quorum has accepted a decree. */
    private readonly decided: (decree: Decree) => void,
  ) {}

  get nextDeadline(): number {
    return this.retryAt;
  }

  /** Repeats proposals, because a voter may be unreachable, or may not know the leader yet. */
  tick(): void {
    if (this.core.now.mono < this.retryAt) return;
    this.retryAt = Infinity;
    for (const proposal of this.proposals.values())
      if (this.isLate(proposal)) this.end(proposal, UNDECIDED);
      else this.ask(proposal);
  }

  /** Only on the leader: decides a choice, or answers with the earlier decision. */
  request(request: ChoiceRequest, answer: ChoiceAnswer): void {
    const { core, records } = this;
    const earlier = records.earlier(request);
    if (earlier !== undefined && isSameChoice(earlier.decree, request)) {
      const answers = this.proposals.get(earlier.decree.id)?.answers;
      if (answers === undefined) return answer(earlier.isDecided ? null : RESERVED);
      return answers.length < WAITING_MAX ? void answers.push(answer) : answer(UNDECIDED);
    }
    const other = earlier ?? records.overlapping(request);
    if (other !== undefined) {
      const isInProgress = other.isDecided || this.proposals.has(other.decree.id);
      return answer(isInProgress ? refusalOf(other.decree) : RESERVED);
    }
    if (this.proposals.size >= WAITING_MAX) return answer(UNDECIDED);
    if (!this.coversSides(request, core.peers.where(isLinked))) return answer(SIDE_GONE);
    const decree = createDecree(core, `${core.leader.token}-${++this.sequence}`, request);
    if (decree === undefined) return answer(SIDE_GONE);
    records.reserve(decree);
    this.begin({ stage: 'proposed', decree, since: core.now, confirmed: new Set(), answers: [answer] });
  }

  /** A voter accepts proposals only from the leader that it knows. Otherwise any node could block all choices (W7). */
  propose({ node }: Peer, decree: Decree): void {
    const { core, records } = this;
    if (core.leader.node !== node.incarnation || records.excludes(decree)) return;
    records.reserve(decree);
    core.effects.send(node.incarnation, { type: 'accepted', decree: decree.id });
  }

  /** A peer has accepted a proposal, or has passed on a decided decree. */
  confirm(peer: Peer, id: string, stage: Proposal['stage']): void {
    const proposal = this.proposals.get(id);
    if (proposal?.stage !== stage) return;
    proposal.confirmed.add(peer);
    this.review(proposal);
  }

  private begin(proposal: Proposal): void {
    this.proposals.set(proposal.decree.id, proposal);
    this.ask(proposal);
    this.review(proposal);
  }

  private review(proposal: Proposal): void {
    const { stage, decree, confirmed } = proposal;
    if (!this.isQuorum(confirmed)) return;
    if (stage === 'decided') {
      if (this.coversSides(decree, [...confirmed])) this.end(proposal, null);
      return;
    }
    if (this.isLate(proposal) || this.records.excludes(decree)) return this.end(proposal, UNDECIDED);
    this.decided(decree);
    this.begin({ ...proposal, stage: 'decided', confirmed: new Set() });
  }

  private end({ decree, answers }: Proposal, refusal: ChoiceRefusal | null): void {
    this.proposals.delete(decree.id);
    for (const answer of answers) answer(refusal);
  }

  private isLate({ since }: Proposal): boolean {
    return elapsedMs(since, this.core.now) >= DECISION_MS;
  }

  private isQuorum(peers: ReadonlySet<Peer>): boolean {
    const { core } = this;
    const voters = [...peers].filter(({ votes }) => votes);
    const present = new Set([core.self.incarnation, ...voters.map(({ node }) => node.incarnation)]);
    if (reachedByMajority(core.acks.listed, (voter) => Number(present.has(voter))) === 0) return false;
    return voters.length + Number(core.votes) >= core.acks.needed;
  }

  /** Whether these peers and this node include a node of each side whose entries stay. */
  private coversSides({ choice, sides }: ChoiceRequest, peers: readonly Peer[]): boolean {
    const staying = choice.kind === 'merge' ? sides : [sideOf(sides, choice.side) ?? []];
    return staying
      .map((side) => incarnationsOf([side]))
      .every((side) => side.has(this.core.self.incarnation) || peers.some((peer) => isOnOne(side, peer)));
  }

  private ask({ stage, decree, confirmed }: Proposal): void {
    const { core } = this;
    this.retryAt = Math.min(this.retryAt, core.now.mono + core.options.clockIntervalMs);
    if (stage === 'decided') return;
    const to = core
      .voters((peer) => isLinked(peer) && !confirmed.has(peer))
      .map(({ node }) => node.incarnation);
    if (to.length > 0) core.effects.push({ type: 'send', to, message: { type: 'propose', decree } });
  }
}

export const UNDECIDED: ChoiceRefusal = {
  code: 'CLUSTER_QUORUM_UNAVAILABLE',
  reason:
    'no quorum confirmed the choice in time; it may still take effect: check the partition before you choose again',
};
const RESERVED: ChoiceRefusal = {
  code: 'CLUSTER_QUORUM_UNAVAILABLE',
  reason: 'an earlier choice for this partition was interrupted; choose again in 10 s, when it has expired',
};
const SIDE_GONE: ChoiceRefusal = {
  code: 'CLUSTER_QUORUM_UNAVAILABLE',
  reason:
    'the leader cannot reach any node of a side to keep or to merge; choose again when it can, or keep a side that it reaches',
};

function refusalOf({ partition, choice }: Decree): ChoiceRefusal {
  const what = choice.kind === 'merge' ? 'merge' : `keep ${choice.side}`;
  return {
    code: 'CLUSTER_PARTITION_DECIDED',
    reason: `${what} was already decided for partition ${partition}, and is in progress`,
  };
}
