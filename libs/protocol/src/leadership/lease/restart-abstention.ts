/**
 * A process that has just started may have voted before the restart and forgotten it. It does not vote for
 * one full lease (L4), or until all possible voters report that they abstain and have contact with each
 * other. When the last of them started, all were running and none had voted. So no earlier lease is valid,
 * and no other node can hold one. A node and its replacement never have contact, so they are not counted
 * together.
 *
 * If only the number of voters is known, others may run, such as the old process in a rolling update. The
 * abstention then lasts until there was no new contact for some time.
 */
import type { SetDigest } from '../../message.js';
import type { Incarnation } from '../../node.js';
import type { Electorate } from '../electorate/electorate.js';
import { digestOf, isSameDigest } from './set-digest.js';

export const ABSTENTION_INTERVAL_MS = 200;

/** What is known about the number of voters. */
export type VoterCount = Pick<Electorate, 'votersMax' | 'contactMs'>;

interface Statement {
  readonly voterId: string;
  readonly contacts: SetDigest;
}

export class RestartAbstention {
  private readonly statements = new Map<Incarnation, Statement>();
  private nextStatementAt: number;
  private hasContact = false;
  /** Monotonic time of the last change of `contacts`. */
  private contactsSince: number;
  private mayEndAt = Infinity;
  /** The voters that this one has contact with, as reported to others. */
  contacts: SetDigest;

  constructor(
    private readonly self: Incarnation,
    private readonly voterId: string,
    /** Monotonic time of the end of the abstention. */
    public until: number,
    now: number,
  ) {
    this.nextStatementAt = now;
    this.contactsSince = now;
    this.contacts = digestOf([self]);
  }

  /**
   * Another node is up. Until now, no leader could count this node, so the abstention lasts for one lease
   * from the first contact. During the search, each contact may be the first one with a running cluster.
   */
  contact(until: number, isSearching = false): void {
    if (!this.hasContact || isSearching) this.until = until;
    this.hasContact = true;
  }

  receive(from: Incarnation, statement: Statement): void {
    this.statements.set(from, statement);
  }

  /**
   * Handles the live nodes. Returns true if all `votersMax` voters have contact with each other, and had no
   * new contact for `contactMs`.
   */
  review(
    { votersMax, contactMs }: VoterCount,
    isUp: (incarnation: Incarnation) => boolean,
    now: number,
  ): boolean {
    for (const incarnation of this.statements.keys())
      if (!isUp(incarnation)) this.statements.delete(incarnation);
    const contacts = digestOf([this.self, ...this.statements.keys()]);
    // The others wait for this statement.
    if (!isSameDigest(contacts, this.contacts)) {
      this.contactsSince = now;
      if (contacts.nodes >= votersMax) this.nextStatementAt = now;
    }
    this.contacts = contacts;
    this.mayEndAt = Infinity;
    if (contacts.nodes !== votersMax) return false;
    const statements = [...this.statements.values()];
    const voterIds = new Set([this.voterId, ...statements.map(({ voterId }) => voterId)]);
    if (voterIds.size !== votersMax || !statements.every((each) => isSameDigest(each.contacts, contacts)))
      return false;
    this.mayEndAt = this.contactsSince + contactMs;
    return now >= this.mayEndAt;
  }

  isStatementDue(now: number): boolean {
    if (now < this.nextStatementAt) return false;
    this.nextStatementAt = now + ABSTENTION_INTERVAL_MS;
    return true;
  }

  nextDeadline(isSearching = false): number {
    if (isSearching) return this.nextStatementAt;
    return Math.min(this.until, this.nextStatementAt, this.mayEndAt);
  }
}
