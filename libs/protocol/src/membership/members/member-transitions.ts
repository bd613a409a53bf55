/**
 * The only place where members come up, change or go down. Each transition causes one event and one claim
 * that spreads. Up and down alternate strictly per incarnation and per name (M1).
 */
import type { AliveClaim, GoneClaim, SuspectClaim } from '../../message.js';
import { isUp, type NodeInfo } from '../../node.js';
import type { Dialer } from '../links/dialer.js';
import type { Disseminator } from '../dissemination/disseminator.js';
import type { MembershipContext } from '../context.js';
import { memberOf, type MemberRecord } from './member-record.js';
import type { PartitionDetector } from './partition-detector.js';

export class MemberTransitions {
  constructor(
    private readonly context: MembershipContext,
    private readonly disseminator: Disseminator,
    private readonly dialer: Dialer,
    private readonly partitionDetector: PartitionDetector,
    /** Called after a suspicion was refuted or a member came back. */
    private readonly onCleared: (record: MemberRecord) => void,
    /** Called after a member went down. */
    private readonly onDown: (record: MemberRecord) => void,
  ) {}

  /** Adds an unknown node; null if the limit is reached (W5). */
  add(claim: AliveClaim, linked: boolean): MemberRecord | null {
    const { table, step } = this.context;
    if (!table.hasRoom()) return null;
    const record = table.add({ kind: 'down', node: claim.node, version: -1 });
    record.linked = linked;
    record.seen = linked;
    if (linked) record.receivedAt = step.mono;
    else this.dialer.takeTurns(claim.node.address);
    this.bringUp(record, claim);
    return record;
  }

  /** A node that was considered down is alive. */
  revive(record: MemberRecord, claim: AliveClaim): void {
    this.context.timers.cancel(record.forget);
    record.forget = null;
    record.seen = record.linked;
    const { failedHere } = record;
    this.bringUp(record, claim);
    this.onCleared(record);
    if (failedHere) this.partitionDetector.note(record.node);
  }

  /** Applies a newer claim of a member about itself. */
  refresh(record: MemberRecord, claim: AliveClaim): void {
    const before = record.status;
    this.context.table.setClaim(record, claim);
    this.onCleared(record);
    this.disseminator.announce(claim);
    if (record.status !== before) this.changed(record);
  }

  suspect(record: MemberRecord, claim: SuspectClaim): void {
    const before = record.status;
    this.context.table.setClaim(record, claim);
    this.disseminator.announce(claim);
    if (record.status !== before) this.changed(record);
  }

  /** Withdraws a suspicion locally, because this node's own evidence is void (T2). */
  clearSuspicion(record: MemberRecord): void {
    if (record.claim.kind !== 'suspect') return;
    const { version } = record.claim;
    this.context.table.setClaim(record, {
      kind: 'alive',
      node: record.node,
      version,
      degraded: record.degraded,
    });
    this.changed(record);
  }

  /** Marks a member as failed or left. Informs it, so it can refute if it is alive, and closes its link. */
  markDown(record: MemberRecord, claim: GoneClaim, isInformed = true): void {
    const { table, step } = this.context;
    const wasUp = isUp(record);
    table.setClaim(record, claim);
    record.seen = false;
    record.failedHere = wasUp && claim.kind === 'down';
    if (wasUp)
      step.event({ type: 'nodeDown', node: record.node, reason: claim.kind === 'left' ? 'left' : 'failed' });
    this.disseminator.announce(claim);
    const isOwnClaim = claim.kind === 'left' && step.from === record;
    if (isInformed && !isOwnClaim) step.send(record, { type: 'gossip', claims: [claim] });
    if (record.linked) step.closeLink(record.node.incarnation);
    record.linked = false;
    this.forgetLater(record);
    if (wasUp) this.onDown(record);
  }

  /** Records a node that was down before this one knew it. There is no event, but it may return. */
  addDown(claim: GoneClaim): void {
    const { table } = this.context;
    if (!table.hasRoom()) return;
    const record = table.add(claim);
    this.forgetLater(record);
  }

  /** Called for each message that arrives directly from the member. */
  received(record: MemberRecord): void {
    const { step } = this.context;
    record.receivedAt = step.mono;
    record.freshAt = step.mono;
    if (!record.seen && record.linked) this.setSeen(record, true);
  }

  /** Changes whether this node receives messages from the member directly. */
  setSeen(record: MemberRecord, seen: boolean): void {
    if (record.seen === seen || !isUp(record)) return;
    record.seen = seen;
    this.context.table.markChanged(record);
    this.changed(record);
  }

  changed(record: MemberRecord): void {
    this.context.step.event({ type: 'nodeChanged', member: memberOf(record) });
  }

  /** A node's own claims take precedence over those of others. */
  updateInfo(record: MemberRecord, node: NodeInfo): void {
    if (record.node.name !== node.name) return;
    const hasMoved = record.node.address !== node.address;
    // Only the handshake has the version. A claim must not erase it.
    const { protocol } = record.node;
    this.context.table.setInfo(record, protocol === undefined ? node : { ...node, protocol });
    if (hasMoved && isUp(record)) this.changed(record);
  }

  private bringUp(record: MemberRecord, claim: AliveClaim): void {
    const { table, step } = this.context;
    record.upSince = step.wall;
    record.failedHere = false;
    record.freshAt = step.mono;
    record.differsSince = 0;
    table.setClaim(record, claim);
    step.event({ type: 'nodeUp', node: record.node });
    this.disseminator.announce(claim);
    if (!record.linked) this.dialer.keepDialling(record);
  }

  private forgetLater(record: MemberRecord): void {
    const { timers, step, options, table } = this.context;
    if (record.claim.kind === 'down') this.dialer.keepDialling(record);
    else this.dialer.stopDialling(record);
    timers.cancel(record.forget);
    record.forget = timers.at(step.mono + options.rememberMs, () => {
      record.forget = null;
      if (isUp(record) || table.get(record.node.incarnation) !== record) return;
      if (record.linked) step.closeLink(record.node.incarnation);
      this.dialer.stopDialling(record);
      this.disseminator.forget(record.node.incarnation);
      table.remove(record);
    });
  }
}
