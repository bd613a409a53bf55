/**
 * Conflicts between two processes with one name (T1). The process that was there first is probed. If it is
 * gone, the other one replaces it at once. If it answers, the process that started later stays out. Only
 * direct contact decides, never the claims of others.
 */
import type { AliveClaim } from '../../message.js';
import { bySeniority, type Incarnation, type NodeInfo } from '../../node.js';
import type { Probes } from '../failure-detection/probes.js';
import type { Dialer } from '../links/dialer.js';
import type { MembershipContext } from '../context.js';
import { NAME_CONFLICTS_MAX } from '../limits.js';
import type { MemberRecord } from './member-record.js';
import { overrules } from '../dissemination/precedence.js';
import type { PushPull } from '../dissemination/push-pull.js';
import type { MemberTransitions } from './member-transitions.js';

interface NameConflict {
  readonly claim: AliveClaim;
  readonly holder: MemberRecord;
}

export class NameConflicts {
  private readonly open = new Map<Incarnation, NameConflict>();

  constructor(
    private readonly context: MembershipContext,
    private readonly transitions: MemberTransitions,
    private readonly dialer: Dialer,
    private readonly probes: Probes,
    private readonly pushPull: PushPull,
    /** An older process that is still running has this node's name. */
    private readonly onNameTaken: (holder: NodeInfo) => void,
  ) {}

  /** True for a linked node that waits for the result. */
  isWaiting(incarnation: Incarnation): boolean {
    return this.open.has(incarnation);
  }

  isDisputed(record: MemberRecord): boolean {
    for (const conflict of this.open.values()) if (conflict.holder === record) return true;
    return false;
  }

  /** A linked node that is not up claims to be alive. It comes up, unless its name is taken. */
  admit(claim: AliveClaim): void {
    const { table } = this.context;
    const { name, incarnation, address } = claim.node;
    const holder = table.holder(name);
    this.dropReplaced(claim.node);
    if (holder && holder !== table.self && !holder.linked && holder.node.address === address) {
      // Only one process can listen at an address, so the earlier one is gone.
      this.transitions.markDown(holder, {
        kind: 'down',
        node: holder.node,
        version: holder.claim.version,
      });
      // Another waiting node may have taken the name.
      return this.admit(claim);
    }
    if (holder) return this.begin(claim, holder);
    this.open.delete(incarnation);
    const record = table.get(incarnation);
    if (record) return this.readmit(record, claim);
    const member = this.transitions.add(claim, true);
    if (member) this.pushPull.linked(member, true);
    else this.context.step.closeLink(incarnation);
  }

  /** Other nodes may have declared it down meanwhile. It must then refute first. */
  private readmit(record: MemberRecord, claim: AliveClaim): void {
    record.linked = true;
    if (claim.node.protocol !== undefined) this.transitions.updateInfo(record, claim.node);
    if (overrules(claim, record.claim)) this.transitions.revive(record, claim);
    else this.dialer.awaitRefutation(record);
    this.pushPull.linked(record, true);
  }

  /** A link opened to another process with this node's name. */
  linkedToSameName(peer: NodeInfo): void {
    const { table, step } = this.context;
    if (bySeniority(table.self.node, peer) < 0) return this.reject(peer.incarnation, table.self.node);
    step.closeLink(peer.incarnation);
    this.onNameTaken(peer);
  }

  /** Another node reported that `holder` has this node's name. */
  nameTaken(holder: NodeInfo): void {
    const { node } = this.context.table.self;
    if (holder.name !== node.name || holder.incarnation === node.incarnation) return;
    if (bySeniority(holder, node) < 0) this.onNameTaken(holder);
  }

  /** The holder of a disputed name answered. */
  holderAnswered(holder: MemberRecord): void {
    for (const conflict of this.open.values()) if (conflict.holder === holder) this.settle(conflict);
  }

  /** A member went down, so its name is free. */
  nameFreed(record: MemberRecord): void {
    for (const conflict of this.open.values()) {
      if (conflict.holder !== record || !this.open.delete(conflict.claim.node.incarnation)) continue;
      this.admit(conflict.claim);
    }
  }

  unlinked(incarnation: Incarnation): void {
    this.open.delete(incarnation);
  }

  /** Repeats the probes of all holders after their state was lost. */
  resume(): void {
    for (const { holder } of this.open.values()) this.probes.begin(holder, 'urgent');
  }

  /** Closes the links of all waiting nodes. */
  abandon(): void {
    for (const incarnation of this.open.keys()) this.context.step.closeLink(incarnation);
  }

  /** Informs a node that its name is taken, and closes its link. */
  reject(incarnation: Incarnation, holder: NodeInfo): void {
    const { step, table } = this.context;
    step.sendTo(incarnation, { type: 'nameTaken', holder });
    step.closeLink(incarnation);
    const record = table.get(incarnation);
    if (record) record.linked = false;
  }

  /** Other waiting nodes with the same name and address are gone, too. */
  private dropReplaced({ name, incarnation, address }: NodeInfo): void {
    for (const { node } of Array.from(this.open.values(), ({ claim }) => claim)) {
      if (node.incarnation === incarnation || node.name !== name || node.address !== address) continue;
      this.open.delete(node.incarnation);
      this.context.step.closeLink(node.incarnation);
    }
  }

  private begin(claim: AliveClaim, holder: MemberRecord): void {
    const { incarnation } = claim.node;
    if (holder.node.incarnation === incarnation || this.open.has(incarnation)) return;
    if (this.open.size >= NAME_CONFLICTS_MAX) return this.context.step.closeLink(incarnation);
    this.open.set(incarnation, { claim, holder });
    this.probes.begin(holder, 'urgent');
  }

  private settle({ claim, holder }: NameConflict): void {
    const claimant = claim.node;
    if (!this.open.has(claimant.incarnation)) return;
    if (bySeniority(holder.node, claimant) < 0) {
      this.open.delete(claimant.incarnation);
      return this.reject(claimant.incarnation, holder.node);
    }
    this.reject(holder.node.incarnation, claimant);
    const { version } = holder.claim;
    this.transitions.markDown(holder, { kind: 'down', node: holder.node, version });
  }
}
