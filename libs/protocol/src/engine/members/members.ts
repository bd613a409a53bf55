/**
 * Members and ephemeral entries in an engine. All nodes follow the entries, which change only when a node does. The heartbeat of a node
 * is its session, which no node follows, so the requests of a node do not grow with the cluster (G4).
 */
import type { Member } from '../../event.js';
import type { Instant } from '../../instant.js';
import type { LeaseRecord } from '../../lease-register/lease-record.js';
import type { Incarnation } from '../../node.js';
import { Announcer } from './announcer.js';
import { Lookout } from './lookout.js';
import type {
  EngineMembersConfig,
  EngineMembersEffect,
  EngineMembersInput,
  MembersContext,
} from './machine.js';
import { Peers } from './peers.js';
import { Session } from './session.js';
import { Wills } from './wills.js';

/** The members as one incarnation sees them. */
export class EngineMembers {
  private readonly context: MembersContext;
  private readonly session: Session;
  private readonly peers: Peers;
  private readonly announcer: Announcer;
  private readonly lookout: Lookout;
  private readonly wills = new Wills();
  private isAdmitted = false;
  private isFollowing = false;
  private knowsSessions = false;
  private wasCurrent = false;

  constructor(config: EngineMembersConfig) {
    this.context = { ...config, effects: [], now: { mono: 0, wall: 0 }, hasJoined: false };
    this.session = new Session(this.context);
    this.peers = new Peers(this.context, this.wills);
    this.lookout = new Lookout(this.context, this.session, this.peers);
    this.announcer = new Announcer(this.context, (node) => this.peers.lacksSession(node));
  }

  /** This node knows the others, and they can know it. An outage does not change this (G6). */
  get hasJoined(): boolean {
    return this.context.hasJoined;
  }

  /** The engine has another process with the name of this node. */
  get hasRival(): boolean {
    return this.announcer.rival !== undefined;
  }

  /** Number of changes of the ephemeral entries of this node. */
  get version(): number {
    return this.announcer.pages.version;
  }

  /** False from shortly before other nodes may take this one for failed. */
  hasSession(now: Instant): boolean {
    return this.session.isFresh(now);
  }

  /** This node has its session, and learns of each change. */
  isCurrent(now: Instant): boolean {
    return this.isFollowing && this.hasSession(now);
  }

  /** The other nodes, including those that are down. */
  listMembers(): Member[] {
    return this.peers.listMembers();
  }

  /** This node is shown as down, and still keeps its runs, locks and claims (G11). */
  isReportedEarly(node: string): boolean {
    return this.peers.isReportedEarly(node);
  }

  /** The process has left its will, and others may take its work (G10). */
  hasEnded(node: string): boolean {
    return this.wills.freesWork(node);
  }

  /** Returns the record as released if its holder has ended (G10). */
  applyWills(lease: LeaseRecord): LeaseRecord {
    return this.wills.applyTo(lease);
  }

  /** Undefined for a node that this one has not met. An early report does not count. */
  isUp(node: Incarnation): boolean | undefined {
    return node === this.context.self.incarnation || this.peers.isUp(node);
  }

  /** Returns the monotonic time at which the machine needs a tick. */
  nextDeadline(): number {
    if (!this.isAdmitted) return Infinity;
    const { retryAt, wantsRound } = this.announcer;
    if (wantsRound && this.wasCurrent) return -Infinity;
    return Math.min(
      this.session.nextDeadline,
      this.peers.nextDeadline,
      retryAt > this.context.now.mono ? retryAt : Infinity,
    );
  }

  /** Takes one input, and returns the effects that the driver must carry out. */
  step(input: EngineMembersInput, now: Instant): EngineMembersEffect[] {
    const { context, announcer } = this;
    context.now = now;
    this.handleInput(input);
    if (this.isAdmitted) this.session.tick();
    const isCurrent = this.isCurrent(now);
    // The changes of one turn share a round.
    if (isCurrent && announcer.wantsRound && input.type !== 'edit') announcer.beginRound();
    if (isCurrent) announcer.sendWrites();
    const joins = !context.hasJoined && announcer.isSeen && this.knowsSessions;
    if (joins) {
      context.hasJoined = true;
      this.peers.reviewAll();
    }
    if (joins || isCurrent !== this.wasCurrent) context.effects.push({ type: 'status' });
    this.wasCurrent = isCurrent;
    return context.effects.splice(0);
  }

  /** The last effects: all other nodes and all entries disappear. */
  end(): EngineMembersEffect[] {
    const { pages } = this.announcer;
    this.peers.dropAll();
    for (let index = 0; index < pages.count; index++)
      for (const [key] of pages.readPage(index).entries) this.editEntry(key, undefined);
    return this.context.effects.splice(0);
  }

  private handleInput(input: EngineMembersInput): void {
    const { session, peers, announcer } = this;
    switch (input.type) {
      case 'admit':
        this.isAdmitted = true;
        return;
      case 'leave':
        return announcer.leave();
      case 'edit':
        return this.editEntry(input.key, input.value);
      case 'listed':
        this.isFollowing = true;
        announcer.takeListing(input.entries, input.revision);
        peers.takeListing(input.entries);
        session.noteBreak();
        return session.beginListing();
      case 'changed':
        announcer.takeChange(input.change);
        return peers.takeChange(input.change);
      case 'interrupted':
        this.isFollowing = false;
        return;
      case 'answered':
        return announcer.takeAnswer(input.key, input.answer);
      case 'renewed':
        return session.takeRenewal(input.isDone);
      case 'sessions':
        return this.takeSessions(input.entries);
      case 'connection':
        return this.lookout.takeConnection(input.node, input.mayBeConnected);
      case 'alerted':
        return session.takeAlert();
      case 'hearing':
        return this.lookout.noteHearing(input.isHearing);
      case 'parted':
        return peers.markParted(input.node);
      case 'flush':
      case 'tick':
        return peers.tick();
    }
  }

  private takeSessions(entries: readonly string[] | Map<string, number> | undefined): void {
    const { session } = this;
    session.endListing();
    session.isCurious = true;
    if (entries === undefined || !this.isFollowing) return;
    this.knowsSessions = true;
    const isTimed = entries instanceof Map;
    const hasFreed = isTimed && this.wills.takeSessions(entries);
    const live = new Set(isTimed ? entries.keys() : entries);
    session.isCurious = this.peers.takeSessions(live, session.steadyMs) || this.hasRival;
    if (isTimed) this.lookout.takeSessions(entries);
    if (hasFreed) this.context.effects.push({ type: 'freed' });
  }

  private editEntry(key: string, given: string | undefined): void {
    const { self: node, effects } = this.context;
    const previous = this.announcer.pages.editEntry(key, given);
    const value = given ?? previous;
    if (previous !== given && value !== undefined)
      effects.push({ type: 'entry', change: given === undefined ? 'deleted' : 'written', node, key, value });
  }
}
