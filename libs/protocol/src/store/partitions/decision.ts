/**
 * Decides one choice per partition (P4). The leader decides, and a quorum of voters records the decree before any node
 * executes it. A new leader first asks a quorum for recorded decrees. This is single-decree Paxos (Lamport 1998). The fencing
 * token of the leader is the ballot, and leadership ensures that there is one proposer at a time.
 *
 *   leader's state   request                 surveyed by a quorum     accepted by a quorum   another leader
 *   following        forwarded, or refused
 *   surveying        waits                   deciding                                        following
 *   deciding         proposed, or refused                             decided, answered      following
 */
import type { Incarnation } from '../../node.js';
import type { Core } from '../core.js';
import type { Decree, MessageOf, RefusalCode } from '../message.js';
import { isLinked, type Peer } from '../replication/peers.js';
import { DecreeRecords, isSameChoice, type ChoiceRequest } from './decree-records.js';
import type { Decrees } from './decrees.js';
import type { Partitions } from './partitions.js';
import { createDecree } from './create-decree.js';

export interface ChoiceRefusal {
  readonly code: RefusalCode;
  readonly reason: string;
}

type ChoiceAnswer = (refusal: ChoiceRefusal | null) => void;

interface Proposal {
  readonly decree: Decree;
  readonly accepted: Set<Incarnation>;
  readonly answers: ChoiceAnswer[];
}

type Leading =
  | { readonly type: 'following' }
  | {
      readonly type: 'surveying';
      readonly token: number;
      readonly surveyed: Set<Incarnation>;
      readonly waiting: (readonly [ChoiceRequest, ChoiceAnswer])[];
    }
  | { readonly type: 'deciding'; readonly token: number; readonly proposals: Map<string, Proposal> };

const WAITING_MAX = 64;

export class Decision {
  private leading: Leading = { type: 'following' };
  /** The highest token that this voter has promised. It records nothing for lower tokens. */
  private promised = 0;
  private readonly records: DecreeRecords;
  private sequence = 0;
  private retryAt = Infinity;

  constructor(
    private readonly core: Core,
    decrees: Decrees,
    partitions: Partitions,
    /** Called when a quorum has recorded a decree. */
    private readonly decided: (decree: Decree) => void,
  ) {
    this.records = new DecreeRecords(core, decrees, partitions);
  }

  get nextDeadline(): number {
    return this.retryAt;
  }

  /** Repeats unanswered messages, because messages may be lost and voters may be unreachable. */
  tick(): void {
    const { leading } = this;
    const { mono } = this.core.now;
    if (mono < this.retryAt) return;
    this.retryAt = Infinity;
    if (leading.type === 'surveying')
      this.askAgain({ type: 'survey', token: leading.token }, leading.surveyed);
    if (leading.type !== 'deciding') return;
    for (const { decree, accepted } of leading.proposals.values())
      this.askAgain({ type: 'propose', token: leading.token, decree }, accepted);
  }

  /** Stops deciding if this node is not the leader any more, or leads in a new term. */
  follow(): void {
    const { leading } = this;
    const { leader, config } = this.core;
    if (leading.type === 'following') return;
    if (leader.node === config.self.incarnation && leader.token === leading.token) return;
    const answers =
      leading.type === 'surveying'
        ? leading.waiting.map(([, answer]) => answer)
        : [...leading.proposals.values()].flatMap((proposal) => proposal.answers);
    this.leading = { type: 'following' };
    for (const answer of answers) answer(UNDECIDED);
  }

  /** Only on the leader: decides a choice, or answers with the earlier decision. */
  request(request: ChoiceRequest, answer: ChoiceAnswer): void {
    const { token } = this.core.leader;
    if (this.leading.type === 'following') {
      this.leading = { type: 'surveying', token, surveyed: new Set(), waiting: [] };
      this.askAgain({ type: 'survey', token }, NO_VOTERS);
    }
    if (this.leading.type === 'deciding') return this.decide(this.leading, request, answer);
    if (this.leading.waiting.length >= WAITING_MAX) return answer(UNDECIDED);
    this.leading.waiting.push([request, answer]);
    this.reviewSurvey();
  }

  survey(peer: Peer, token: number): void {
    if (!this.promises(peer, token)) return;
    this.core.effects.send(peer.node.incarnation, { type: 'surveyed', token, records: this.records.valid() });
  }

  surveyed(peer: Peer, { token, records }: MessageOf<'surveyed'>): void {
    const { leading } = this;
    if (leading.type !== 'surveying' || leading.token !== token || !peer.votes) return;
    for (const { decree, ageMs } of records) this.records.add(decree, false, ageMs);
    leading.surveyed.add(peer.node.incarnation);
    this.reviewSurvey();
  }

  propose(peer: Peer, { token, decree }: MessageOf<'propose'>): void {
    if (!this.promises(peer, token)) return;
    this.records.add(decree, false);
    this.core.effects.send(peer.node.incarnation, { type: 'accepted', token, decree: decree.id });
  }

  accepted(peer: Peer, { token, decree: id }: MessageOf<'accepted'>): void {
    const { leading } = this;
    if (leading.type !== 'deciding' || leading.token !== token || !peer.votes) return;
    const proposal = leading.proposals.get(id);
    if (proposal === undefined) return;
    proposal.accepted.add(peer.node.incarnation);
    this.reviewProposal(leading, proposal);
  }

  /** Records a decided decree. */
  note(decree: Decree): void {
    this.records.add(decree, true);
  }

  /**
   * A voter makes promises only to the leader that it knows from leadership. A promise for a false, very high token would block
   * all later leaders. A leader that this voter does not know yet repeats its request.
   */
  private promises({ node }: Peer, token: number): boolean {
    const { leader } = this.core;
    if (leader.node !== node.incarnation || leader.token !== token || token < this.promised) return false;
    this.promised = token;
    return true;
  }

  private reviewSurvey(): void {
    const { leading } = this;
    if (leading.type !== 'surveying' || !this.isQuorum(leading.surveyed)) return;
    const { token, waiting } = leading;
    this.promised = Math.max(this.promised, token);
    const deciding = { type: 'deciding', token, proposals: new Map<string, Proposal>() } as const;
    this.leading = deciding;
    // An earlier leader may have decided these decrees. The new token makes their records the latest ones.
    for (const decree of this.records.undecided()) this.start(deciding, { ...decree, token }, []);
    for (const [request, answer] of waiting) this.decide(deciding, request, answer);
  }

  private decide(
    leading: Leading & { type: 'deciding' },
    request: ChoiceRequest,
    answer: ChoiceAnswer,
  ): void {
    const earlier = this.records.earlier(request);
    if (earlier !== undefined) {
      if (!isSameChoice(earlier, request)) return answer(refusalOf(earlier));
      const proposal = leading.proposals.get(earlier.id);
      if (proposal === undefined) answer(null);
      else proposal.answers.push(answer);
      return;
    }
    const overlapping = this.records.overlapping(request);
    if (overlapping !== undefined) return answer(refusalOf(overlapping));
    const { token } = leading;
    if (leading.proposals.size >= WAITING_MAX) return answer(UNDECIDED);
    const decree = createDecree(this.core, `${token}-${++this.sequence}`, token, request);
    if (decree === undefined) return answer(KEPT_SIDE_GONE);
    this.start(leading, decree, [answer]);
  }

  private start(leading: Leading & { type: 'deciding' }, decree: Decree, answers: ChoiceAnswer[]): void {
    const proposal: Proposal = { decree, accepted: new Set(), answers };
    this.records.add(decree, false);
    leading.proposals.set(decree.id, proposal);
    this.askAgain({ type: 'propose', token: leading.token, decree }, NO_VOTERS);
    this.reviewProposal(leading, proposal);
  }

  private reviewProposal(
    leading: Leading & { type: 'deciding' },
    { decree, accepted, answers }: Proposal,
  ): void {
    if (!this.isQuorum(accepted)) return;
    leading.proposals.delete(decree.id);
    this.records.add(decree, true);
    this.decided(decree);
    for (const answer of answers) answer(null);
  }

  private isQuorum(others: ReadonlySet<Incarnation>): boolean {
    return others.size + Number(this.core.votes) >= this.core.acks.needed;
  }

  private askAgain(
    message: MessageOf<'survey'> | MessageOf<'propose'>,
    answered: ReadonlySet<Incarnation>,
  ): void {
    const { now, options, effects } = this.core;
    this.retryAt = now.mono + options.clockIntervalMs;
    const to = this.core
      .voters((peer) => isLinked(peer) && !answered.has(peer.node.incarnation))
      .map(({ node }) => node.incarnation);
    if (to.length > 0) effects.push({ type: 'send', to, message });
  }
}

const NO_VOTERS: ReadonlySet<Incarnation> = new Set();

const UNDECIDED: ChoiceRefusal = {
  code: 'CLUSTER_QUORUM_UNAVAILABLE',
  reason:
    'no leader with a quorum decided the choice in time; it may still take effect: check the partition before you choose again',
};
const KEPT_SIDE_GONE: ChoiceRefusal = {
  code: 'CLUSTER_QUORUM_UNAVAILABLE',
  reason: 'the leader cannot reach any node of the side to keep; choose again when it can',
};

function refusalOf({ partition, choice }: Decree): ChoiceRefusal {
  const what = choice.kind === 'merge' ? 'merge' : `keep ${choice.side}`;
  return {
    code: 'CLUSTER_PARTITION_DECIDED',
    reason: `${what} was already decided for partition ${partition}, and is in progress`,
  };
}
