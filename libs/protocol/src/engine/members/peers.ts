/**
 * The other nodes, as their entries and sessions show them (M1, G5, G6).
 *
 *   status   it writes its entry   it has an entry and a session   its entry is deleted   it has left
 *   hidden   up                    up                                                     (stays hidden)
 *   up                                                             down                   left
 *   down     up                    up
 *
 * A node that is reported early stays `up` here, and only the events and the list of members show it as down (G11).
 *
 * A listing changes no status: it may contain nodes that crashed long ago, and may lack nodes whose entries the engine has lost.
 */
import { invariant } from '../../error.js';
import type { Member } from '../../event.js';
import type { DownReason, Incarnation } from '../../node.js';
import { writerOf, type MemberRecord, type MembersChange, type MembersContext } from './machine.js';
import { PeerPages } from './peer-pages.js';
import { BEATS } from './session.js';
import type { Wills } from './wills.js';

/** Longest wait for the last packets of a node that has left, in milliseconds. */
const PARTING_MS = 1_000;
/** Maximum number of deletes after one listing. */
const DELETES_MAX = 256;
/** Maximum number of remembered nodes that have no entry. */
const PAST_MAX = 1_024;
/** Packets are never repeated after this time, so their sender can be forgotten, in milliseconds (B2). */
const REMEMBER_MIN_MS = 60_000;

interface Peer {
  readonly incarnation: Incarnation;
  readonly pages: PeerPages;
  /** Its entries in the engine, by the index of their page. */
  readonly rows: Map<number, { readonly key: string; readonly revision: number }>;
  record: MemberRecord | undefined;
  status: 'hidden' | 'up' | 'down' | 'left';
  /** Monotonic time since which its session is missing. `live`: it has one, or has just written its entry. */
  session: 'unknown' | 'live' | number;
  isReportedEarly: boolean;
  upSince: number;
  forgetAt: number;
}

export class Peers {
  private readonly all = new Map<Incarnation, Peer>();
  private readonly byKey = new Map<string, { readonly peer: Peer; readonly index: number }>();
  private readonly upByName = new Map<string, Peer>();
  private readonly parting = new Map<Peer, number>();

  constructor(
    private readonly context: MembersContext,
    private readonly wills: Wills,
  ) {}

  get nextDeadline(): number {
    return Math.min(...this.parting.values());
  }

  listMembers(): Member[] {
    return [...this.all.values()].flatMap(({ record, status, isReportedEarly, upSince }) => {
      if (record === undefined || status === 'hidden') return [];
      const shown = isReportedEarly ? 'down' : status;
      return { node: record.node, status: shown, upSince, seen: shown === 'up' };
    });
  }

  /** The nodes that should send heartbeats. */
  listWatched(): MemberRecord[] {
    return [...this.upByName.values()].flatMap(({ record }) => (record?.hasLeft === false ? record : []));
  }

  isReportedEarly(node: string): boolean {
    return this.all.get(node as Incarnation)?.isReportedEarly ?? false;
  }

  reportEarly(incarnation: Incarnation): void {
    const peer = this.all.get(incarnation);
    if (peer?.status !== 'up' || peer.isReportedEarly || peer.record?.hasLeft !== false) return;
    const { node } = peer.record;
    peer.isReportedEarly = true;
    peer.pages.limitToClaims(node, true);
    this.context.effects.push({ type: 'event', event: { type: 'nodeDown', node, reason: 'failed' } });
  }

  withdrawReport(incarnation: Incarnation): void {
    const peer = this.all.get(incarnation);
    if (!peer?.isReportedEarly || peer.record === undefined || this.wills.hasEnded(incarnation)) return;
    const { node } = peer.record;
    peer.isReportedEarly = false;
    peer.upSince = this.context.now.wall;
    this.context.effects.push({ type: 'event', event: { type: 'nodeUp', node } });
    peer.pages.limitToClaims(node, false);
    this.reviewPeer(peer);
  }

  isUp(node: Incarnation): boolean | undefined {
    const { status = 'hidden' } = this.all.get(node) ?? {};
    return status === 'hidden' ? undefined : status === 'up';
  }

  lacksSession(node: Incarnation): boolean {
    return this.wills.freesWork(node) || typeof this.all.get(node)?.session === 'number';
  }

  takeListing(entries: readonly MembersChange[]): void {
    this.byKey.clear();
    for (const peer of this.all.values()) {
      peer.rows.clear();
      peer.session = 'unknown';
    }
    for (const entry of entries) this.storeEntry(entry);
    this.reviewAll();
  }

  takeChange(change: MembersChange): void {
    const before = this.byKey.get(change.key);
    this.byKey.delete(change.key);
    before?.peer.rows.delete(before.index);
    const peer = this.storeEntry(change);
    if (before !== undefined && before.peer !== peer) {
      if (before.index === 0) this.markDown(before.peer);
      if (before.peer.status !== 'up') before.peer.pages.dropPage(before.index);
    }
    if (peer === undefined) return;
    peer.session = 'live';
    const namesake =
      change.content?.type === 'member' ? this.upByName.get(change.content.node.name) : undefined;
    if (namesake !== undefined && namesake !== peer) this.markDown(namesake);
    this.withdrawReport(peer.incarnation);
    this.reviewPeer(peer);
  }

  /** Returns true if a node lacks its session. `steadyMs`: the time for which this node has reached the engine. */
  takeSessions(live: ReadonlySet<string>, steadyMs: number): boolean {
    const { now, effects } = this.context;
    const limit = effects.length + DELETES_MAX;
    const past: Peer[] = [];
    let isAnyMissing = false;
    for (const peer of this.all.values()) {
      if (peer.rows.size === 0 && peer.status !== 'up') past.push(peer);
      else if (this.wills.freesWork(peer.incarnation)) {
        this.markDown(peer);
        this.sweepPeer(peer, limit);
      } else if (live.has(peer.incarnation)) peer.session = 'live';
      else {
        isAnyMissing = true;
        if (typeof peer.session !== 'number') peer.session = now.mono;
        const { sessionMs } = peer.record ?? this.context;
        // A running node renews a session that the engine has lost within this time.
        const isOverdue = now.mono - peer.session >= (1.5 * sessionMs) / BEATS;
        if (isOverdue && (steadyMs >= sessionMs || peer.record?.hasLeft)) this.sweepPeer(peer, limit);
      }
    }
    for (const [at, { incarnation, forgetAt, status }] of past.entries()) {
      if (now.mono < forgetAt && past.length - at <= PAST_MAX) continue;
      invariant(status !== 'up', 'a node is reported as down before it is forgotten (M1)');
      this.all.delete(incarnation);
      effects.push({ type: 'forgotten', node: incarnation });
    }
    this.reviewAll();
    return isAnyMissing;
  }

  markParted(node: Incarnation): void {
    const peer = this.all.get(node);
    if (peer !== undefined) this.markDown(peer, 'left');
  }

  tick(): void {
    for (const [peer, until] of this.parting) if (this.context.now.mono >= until) this.markDown(peer);
  }

  reviewAll(): void {
    for (const peer of this.all.values()) this.reviewPeer(peer);
  }

  /** This node leaves, and sees no other one any more. */
  dropAll(): void {
    for (const peer of this.upByName.values()) this.markDown(peer, 'left');
  }

  /** Returns the writer of the entry, unless that is this node. */
  private storeEntry({ key, revision, content }: MembersChange): Peer | undefined {
    const { self, effects, isClaim } = this.context;
    if (content === null || writerOf(content) === self.incarnation) return undefined;
    const incarnation = writerOf(content);
    const peer: Peer = this.all.get(incarnation) ?? {
      incarnation,
      pages: new PeerPages(effects, isClaim),
      rows: new Map(),
      record: undefined,
      status: 'hidden',
      session: 'unknown',
      isReportedEarly: false,
      upSince: 0,
      forgetAt: 0,
    };
    const { index } = content.page;
    this.all.set(incarnation, peer);
    this.byKey.set(key, { peer, index });
    peer.rows.set(index, { key, revision });
    peer.pages.takePage(content.page);
    if (content.type === 'member' && !peer.record?.hasLeft && content.version >= (peer.record?.version ?? 0))
      peer.record = content;
    return peer;
  }

  private reviewPeer(peer: Peer): void {
    const { self, now, effects, hasJoined } = this.context;
    const { record } = peer;
    if (record === undefined || !hasJoined || peer.status === 'left') return;
    const { node, hasLeft } = record;
    if (peer.status !== 'up') {
      const isNameFree = node.name !== self.name && !this.upByName.has(node.name);
      if (hasLeft || peer.session !== 'live' || !peer.rows.has(0) || !isNameFree) return;
      if (this.wills.freesWork(peer.incarnation)) return;
      peer.status = 'up';
      peer.upSince = now.wall;
      this.upByName.set(node.name, peer);
      effects.push({ type: 'event', event: { type: 'nodeUp', node } });
    }
    if (!peer.isReportedEarly) peer.pages.show(record);
    if (this.wills.hasEnded(peer.incarnation)) this.reportEarly(peer.incarnation);
    if (hasLeft && !this.parting.has(peer)) this.parting.set(peer, now.mono + PARTING_MS);
  }

  /** The delete of the member entry tells all nodes at once. Without that entry, each node decides for itself. */
  private sweepPeer(peer: Peer, effectsMax: number): void {
    const { effects } = this.context;
    const member = peer.rows.get(0);
    if (member === undefined) this.markDown(peer);
    for (const { key, revision } of member ? [member] : peer.rows.values())
      if (effects.length < effectsMax || peer.status === 'up')
        effects.push({ type: 'sweep', write: { type: 'write', key, content: null, expected: revision } });
  }

  private markDown(peer: Peer, reason: DownReason = peer.record?.hasLeft ? 'left' : 'failed'): void {
    if (peer.status !== 'up' || peer.record === undefined) return;
    const { now, effects, rememberMs } = this.context;
    const { node } = peer.record;
    invariant(this.upByName.get(node.name) === peer, 'at most one node with a name is up (T1)');
    peer.status = reason === 'left' ? 'left' : 'down';
    peer.forgetAt = now.mono + Math.max(rememberMs, REMEMBER_MIN_MS);
    this.upByName.delete(node.name);
    this.parting.delete(peer);
    peer.pages.hide(node);
    if (!peer.isReportedEarly) effects.push({ type: 'event', event: { type: 'nodeDown', node, reason } });
    peer.isReportedEarly = false;
  }
}
