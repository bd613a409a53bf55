/**
 * Before the leader changes the list, it asks the nodes to bring their plain entries to the next voters (V1, S2). Any node acknowledges
 * plain writes, so the leader may lack some. Each of them is on one of a majority of the voters, whose consent is therefore enough.
 */
import type { Incarnation } from '../node.js';
import { areSameSeats, type Proposal, type Seat } from '../voter-list.js';
import type { RegisterContext } from './context.js';
import { startOf } from './replica.js';
import { isMajority } from '../quorum.js';

/** First and longest interval of a repeated proposal, in milliseconds. */
const REPEAT_MS = { min: 20, max: 250 };
/** A store may drop the writes that it waits for (P4), so a proposal is made again after this time, and twice as long each time. */
const RENEW_MS = 2_000;

interface Open {
  readonly proposal: Proposal;
  readonly since: number;
  readonly lastsMs: number;
}

export class Proposals {
  nextDeadline = Infinity;
  private open: Open | undefined;

  constructor(
    private readonly context: RegisterContext,
    private readonly token: number,
  ) {}

  /** The stores wait for the proposed voters until the list is written again. */
  get isOpen(): boolean {
    return this.open?.proposal.after === this.context.seats.version;
  }

  /** No change is wanted now. */
  stopRepeating(): void {
    this.nextDeadline = Infinity;
  }

  /** Proposes these voters, unless that has happened. Returns true if they may be listed. */
  seekConsent(current: readonly Seat[], voters: readonly Seat[]): boolean {
    const { seats, peers, self, now } = this.context;
    const known =
      this.isOpen && this.open && areSameSeats(this.open.proposal.voters, voters) ? this.open : undefined;
    const hasConsented = (node: Incarnation): boolean => seats.consents.get(node) === seats.proposalId;
    const linked = current
      .map(({ incarnation }) => incarnation)
      .filter((node) => node === self || peers.has(node));
    if (
      known &&
      (linked.every(hasConsented) || isMajority(linked.filter(hasConsented).length, current.length))
    ) {
      this.stopRepeating();
      return true;
    }
    const open = known && now.mono < known.since + known.lastsMs ? known : this.propose(voters, known);
    if (open === known && now.mono < this.nextDeadline && this.nextDeadline < Infinity) return false;
    const { proposal, since } = open;
    this.nextDeadline = now.mono + Math.min(Math.max(now.mono - since, REPEAT_MS.min), REPEAT_MS.max);
    this.context.sendToLinked(
      [...peers.keys()].filter((peer) => !hasConsented(peer)),
      { type: 'propose', proposal },
    );
    if (!hasConsented(self)) seats.prepareProposal(self, proposal);
    return false;
  }

  private propose(voters: readonly Seat[], before: Open | undefined): Open {
    const { seats, now } = this.context;
    seats.proposalId = startOf(this.token, seats.proposalId);
    const proposal = { id: seats.proposalId, after: seats.version, voters };
    this.open = { proposal, since: now.mono, lastsMs: before ? 2 * before.lastsMs : RENEW_MS };
    return this.open;
  }
}
