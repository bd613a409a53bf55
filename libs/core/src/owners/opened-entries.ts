/**
 * Keeps the elections of this node in line with the entries of the store (L20). Each node follows each open election, so that it can list
 * them and find their owners. One with a matching handler is also a candidate.
 *
 *   the entry is                 this node has not entered   it has entered by itself   it has entered for this opening   for another one
 *   open                         enters                      counts it as open                                            ends it, and enters
 *   closed, or missing                                       ends it if it is closed    ends it                           ends it
 */
import { Inject, Injectable } from '@nestjs/common';
import type { OpenRole } from '@nest-cluster/protocol';
import { inCleanContext } from '../support/clean-context.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { isElectionName, type MainLeadership } from '../leadership/main-leadership.js';
import type { NamedLeadership } from '../leadership/named-leadership.js';
import { LocalNode } from '../node/local-node.js';
import type { ClusterStore } from '../store/cluster-store.js';
import { OPENING_PREFIX } from '../store/own-entries.js';
import { OWN_EVENTS, OWN_LEADERSHIP, OWN_STORE } from '../node/tokens.js';
import { ClosedPatterns } from './closed-patterns.js';
import { FormerOwners } from './former-owners.js';
import { Heirs } from './heirs.js';
import { isOpen, readOpening, type Opening } from './opening.js';
import { OwnerOffers } from './owner-offers.js';
import { Placement } from './placement.js';

/** Nodes that open elections at the same time may pass the limit together. Each follows up to this multiple of it. */
const LIMIT_FACTOR = 2;
/** A term that waits for the store asks again after this time, in milliseconds. */
const STORE_WAIT_MS = 5_000;

@Injectable()
export class OpenedEntries {
  /** The elections of whose close this node has heard before its copy of the store. */
  private readonly closedEarly = new Set<string>();
  /** The elections that this node has entered by itself, and has compared with its copy of the store. */
  private readonly checked = new WeakSet<NamedLeadership>();

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(OWN_STORE) private readonly store: ClusterStore,
    @Inject(OwnerOffers) private readonly offers: OwnerOffers,
    @Inject(FormerOwners) private readonly former: FormerOwners,
    @Inject(ClosedPatterns) private readonly patterns: ClosedPatterns,
    @Inject(Heirs) private readonly heirs: Heirs,
    @Inject(Placement) private readonly placement: Placement,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(OWN_EVENTS) events: EventDispatcher,
  ) {
    store.internals.keySpace.changes.subscribe(({ key }) => {
      if (!key.startsWith(OPENING_PREFIX)) return;
      // The store is in the middle of a change, and may have run the write in the context of its caller.
      inCleanContext(() => queueMicrotask(() => this.review(key.slice(OPENING_PREFIX.length), true)));
    });
    events.subscribe('storeReady', () => this.reviewAll(), 'the open elections');
    node.register('open elections', { enter: () => this.prepare() });
  }

  /** A handler with a pattern makes this node a candidate in the open elections that match it. */
  addHandler(pattern: string, label: string): void {
    this.offers.addHandler(pattern, label);
    if (this.node.state === 'member') this.prepare();
  }

  /** The entry in this node's copy of the store. */
  peek(name: string): Opening | undefined {
    return this.store.ready
      ? readOpening(this.store.internals.keySpace.read(OPENING_PREFIX + name)?.peek())
      : undefined;
  }

  isClosed(name: string): boolean {
    return this.closedEarly.has(name) || this.peek(name)?.isClosed === true;
  }

  /** An election that a decorator names is never closed. Without the store, the answer is false, and the first term waits for it. */
  refusesEntry(election: NamedLeadership): boolean {
    const name = election.election;
    if (this.leadership.declared.has(name)) return false;
    if (this.isClosed(name)) return true;
    if (!this.store.ready) {
      this.checkEntry(election);
      return false;
    }
    this.checked.add(election);
    const pattern = isOpen(this.peek(name)) ? undefined : this.patterns.findPattern(name);
    if (pattern !== undefined) this.patterns.explainRefusal(name, pattern);
    return pattern !== undefined;
  }

  /** `isLive`: the entry has changed a moment ago. */
  review(name: string, isLive = false): void {
    if (!this.store.ready || !['member', 'draining', 'drained'].includes(this.node.state)) return;
    const { entered, electionsMax } = this.leadership;
    this.closedEarly.delete(name);
    const [opening, known] = [this.peek(name), entered.get(name)];
    if (known !== undefined) this.checkEntry(known);
    if (known?.openingId !== undefined && (!isOpen(opening) || opening.id !== known.openingId)) {
      if (opening === undefined) this.former.noteUnknownEnd();
      this.end(name, known.openingId);
    } else if (known?.role === 'follower' && this.findRole(name) === 'candidate')
      this.leadership.removeElection(name);
    if (!isOpen(opening) || !isElectionName(name)) return;
    const election = entered.get(name);
    if (election !== undefined) this.adopt(election, opening);
    else if (entered.size < LIMIT_FACTOR * electionsMax)
      this.enter(name, opening, isLive && known === undefined);
  }

  /** Ends this node's part in one opening. An election that a decorator names goes on. */
  end(name: string, id: string): void {
    const election = this.leadership.entered.get(name);
    if (election?.openingId !== id) return;
    if (this.leadership.declared.has(name)) return election.forgetOpening();
    const copied = this.peek(name);
    if (isOpen(copied) && copied.id === id) this.closedEarly.add(name);
    this.leave(election);
  }

  private leave(election: NamedLeadership): void {
    election.isClosed = true;
    this.leadership.removeElection(election.election);
  }

  /** Ends an election that this node has entered by itself if it is closed, or if it would have been refused with the store. */
  private checkEntry(election: NamedLeadership): void {
    const name = election.election;
    if (election.openingId !== undefined || election.isClosed || this.leadership.declared.has(name)) return;
    if (this.checked.has(election) && !this.isClosed(name)) return;
    if (this.store.ready) {
      election.forgetOpening();
      if (this.refusesEntry(election)) this.leave(election);
    } else if (this.offers.hasOwnPattern(name))
      election.requireConfirmation(async () => {
        await this.store.whenReady(STORE_WAIT_MS);
        if (this.leadership.entered.get(name) === election) this.checkEntry(election);
        return !election.isClosed;
      });
  }

  private prepare(): void {
    if (this.offers.hasHandlers) this.node.running?.leadership.expectNewElections?.();
    this.reviewAll();
  }

  private reviewAll(): void {
    this.patterns.forgetMarks();
    for (const election of this.leadership.entered.values()) this.checkEntry(election);
    if (!this.store.ready) return;
    const stored = Array.from(this.store.internals.keySpace.entries(OPENING_PREFIX), ([key]) => key)
      .filter((key) => key.startsWith(OPENING_PREFIX))
      .map((key) => key.slice(OPENING_PREFIX.length));
    for (const name of new Set([...stored, ...this.leadership.entered.keys()])) this.review(name);
  }

  /** A node that shuts down enters an election only to send calls to its owner. */
  private findRole(name: string): OpenRole {
    return this.node.state === 'member' && this.offers.hasOwnPattern(name) ? 'candidate' : 'follower';
  }

  private enter(name: string, opening: Opening, isLive: boolean): void {
    const election = this.leadership.createElection(name, this.findRole(name));
    election.isNew = isLive && opening.first === this.offers.self && this.former.isNew(name, opening);
    this.adopt(election, opening);
    if (isLive && opening.first !== undefined) this.heirs.noteHeir(election, opening.first, 0);
    this.leadership.addElection(election);
  }

  private adopt(election: NamedLeadership, { id }: Opening): void {
    const name = election.election;
    election.openingId = id;
    this.placement.reviewLater();
    if (this.leadership.declared.has(name)) return;
    election.requireConfirmation(async () => {
      const opening = readOpening((await this.store.read(OPENING_PREFIX + name)).value);
      if (isOpen(opening) && opening.id === id) return true;
      this.end(name, id);
      return false;
    });
  }
}
