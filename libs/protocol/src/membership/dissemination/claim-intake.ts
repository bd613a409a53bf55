/**
 * Evaluates claims from messages. Claims of third parties take effect by version (precedence), with three
 * exceptions: a conflict over a name is resolved by direct contact (T1), a member is probed before it
 * counts as down (M4), and claims of a leaving node are ignored (M5).
 */
import { isPlausible } from '../../instant.js';
import type { AliveClaim, Claim, GoneClaim, SuspectClaim } from '../../message.js';
import { isUp } from '../../node.js';
import type { Probes } from '../failure-detection/probes.js';
import type { NameConflicts } from '../members/name-conflicts.js';
import type { Dialer } from '../links/dialer.js';
import type { MembershipContext } from '../context.js';
import { alive, type MemberRecord } from '../members/member-record.js';
import type { OwnClaim } from './own-claim.js';
import { overrules } from './precedence.js';
import type { MemberTransitions } from '../members/member-transitions.js';
import type { Suspicions } from '../failure-detection/suspicions.js';

/** Approximate number of nodes that probe a suspected member themselves. */
const PROBERS = 16;

export class ClaimIntake {
  constructor(
    private readonly context: MembershipContext,
    private readonly own: OwnClaim,
    private readonly transitions: MemberTransitions,
    private readonly suspicions: Suspicions,
    private readonly probes: Probes,
    private readonly nameConflicts: NameConflicts,
    private readonly dialer: Dialer,
  ) {}

  take(received: Claim, from: MemberRecord): void {
    const { table, step } = this.context;
    if (received.node.incarnation === table.self.node.incarnation) return this.own.refute(received);
    if (!isPlausible(received.version, step.wall)) return;
    // First-hand information about a node takes precedence over claims of others.
    const record = table.get(received.node.incarnation);
    if (record && record === from && record.node.address !== received.node.address)
      this.transitions.updateInfo(record, received.node);
    const claim = record && record.node !== received.node ? { ...received, node: record.node } : received;
    if (claim.node.name === table.self.node.name) return this.takeOfSameName(claim);
    switch (claim.kind) {
      case 'alive':
        return this.takeAlive(claim, record, from);
      case 'suspect':
        return this.takeSuspect(claim, record);
      case 'down':
      case 'left':
        return this.takeDown(claim, record, from);
    }
  }

  /** Another node has this node's name. Only direct contact resolves the conflict. */
  private takeOfSameName(claim: Claim): void {
    if (claim.kind === 'alive' || claim.kind === 'suspect') this.dialer.dialContact(claim.node.address);
  }

  private takeAlive(claim: AliveClaim, record: MemberRecord | undefined, from: MemberRecord): void {
    if (record && !overrules(claim, record.claim)) return;
    if (record && isUp(record)) return this.transitions.refresh(record, claim);
    if (record && record === from && record.linked) return this.nameConflicts.admit(claim);
    if (this.context.table.holder(claim.node.name)) return this.dialer.dialContact(claim.node.address);
    if (record) this.transitions.revive(record, claim);
    else this.transitions.add(claim, false);
  }

  private takeSuspect(claim: SuspectClaim, known: MemberRecord | undefined): void {
    const { table, random } = this.context;
    if (table.get(claim.by)?.claim.kind === 'left') return;
    const record = this.upAt(claim, known);
    if (!record || claim.version < record.claim.version) return;
    const isNewer = record.claim.kind === 'alive' || claim.version > record.claim.version;
    this.suspicions.suspect(record, claim.version, claim.by);
    if (isNewer && random() < PROBERS / table.size()) this.probes.begin(record, 'hint');
  }

  /**
   * The member that is suspected. If the suspicion has a higher version than known, the member was up with
   * that version.
   */
  private upAt(claim: SuspectClaim, record: MemberRecord | undefined): MemberRecord | undefined {
    const { table } = this.context;
    const { node, version } = claim;
    if (record && (isUp(record) || !overrules(claim, record.claim))) return isUp(record) ? record : undefined;
    if (table.holder(node.name)) {
      this.dialer.dialContact(node.address);
      return undefined;
    }
    if (record) this.transitions.revive(record, alive(node, version, false));
    else this.transitions.add(alive(node, version, false), false);
    return table.get(node.incarnation);
  }

  private takeDown(claim: GoneClaim, record: MemberRecord | undefined, from: MemberRecord): void {
    if (!record) return this.transitions.addDown(claim);
    if (!overrules(claim, record.claim)) return;
    const isDown = claim.kind === 'down';
    if (isDown && !isUp(record)) this.context.table.setClaim(record, claim);
    else if (isDown && from !== record) this.verify(record, claim, from);
    else this.transitions.markDown(record, claim);
  }

  /**
   * Another node has declared a member dead. That counts only together with this node's own evidence, because a node
   * that returns from a partition has declared the whole other side dead (M4).
   */
  private verify(record: MemberRecord, claim: GoneClaim, from: MemberRecord): void {
    if (record.claim.kind !== 'suspect') return this.probes.declared(record, claim);
    if (!record.linked) return this.transitions.markDown(record, claim);
    this.suspicions.suspect(record, claim.version, from.node.incarnation);
    this.suspicions.declared(record);
  }
}
