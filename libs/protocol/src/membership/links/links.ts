/**
 * Handles links that open or close, and failed dials. An open link is direct evidence that a node is alive. A
 * closed link is only a hint (M2).
 */
import { isUp, type Address, type Incarnation, type NodeInfo } from '../../node.js';
import type { Probes } from '../failure-detection/probes.js';
import type { NameConflicts } from '../members/name-conflicts.js';
import type { Dialer } from './dialer.js';
import type { MembershipContext } from '../context.js';
import { alive, type MemberRecord } from '../members/member-record.js';
import type { PushPull } from '../dissemination/push-pull.js';
import type { IndirectProbes } from '../failure-detection/indirect-probes.js';
import type { MemberTransitions } from '../members/member-transitions.js';

export class MembershipLinks {
  constructor(
    private readonly context: MembershipContext,
    private readonly transitions: MemberTransitions,
    private readonly dialer: Dialer,
    private readonly probes: Probes,
    private readonly indirectProbes: IndirectProbes,
    private readonly nameConflicts: NameConflicts,
    private readonly pushPull: PushPull,
  ) {}

  opened(peer: NodeInfo): void {
    const { table } = this.context;
    if (peer.name === table.self.node.name) return this.nameConflicts.linkedToSameName(peer);
    const record = table.get(peer.incarnation);
    this.replaceAt(peer);
    this.indirectProbes.linked(peer);
    this.dialer.linked(peer.address);
    if (!record) return this.nameConflicts.admit(alive(peer, 1, false));
    record.linked = true;
    this.transitions.updateInfo(record, peer);
    this.probes.linked(record);
    this.transitions.received(record);
    // A node that is considered down refutes, and is up again. A node that left opens no links (D4).
    if (!isUp(record)) this.dialer.awaitRefutation(record);
    this.pushPull.linked(record, false);
  }

  closed(incarnation: Incarnation): void {
    this.nameConflicts.unlinked(incarnation);
    const record = this.context.table.get(incarnation);
    if (!record?.linked) return;
    record.linked = false;
    record.wasTried = true;
    this.probes.unlinked(record);
    this.indirectProbes.unlinked(record);
    if (isUp(record) || record.claim.kind === 'down') this.dialer.keepDialling(record);
  }

  dialFailed(address: Address, refused: boolean): void {
    const record = this.context.table.at(address);
    // The kernel may have refused this dial before the member started. Only the next refusal counts (M4).
    const isEvidence = refused && (record?.wasTried ?? true);
    this.indirectProbes.dialFailed(address, isEvidence);
    if (!record) return;
    record.wasTried = true;
    if (isEvidence) this.probes.refused(record);
    else this.probes.unreached(record);
  }

  /** Other nodes that were known at this address no longer exist. */
  private replaceAt({ address, incarnation, name }: NodeInfo): void {
    const other: MemberRecord | undefined = this.context.table.at(address);
    if (!other || other.node.incarnation === incarnation) return;
    // For the same name, the name conflict decides.
    if (other.node.name !== name) this.probes.refused(other);
  }
}
