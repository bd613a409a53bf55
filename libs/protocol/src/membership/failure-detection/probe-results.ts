/** Decides what follows from the result of a probe. */
import type { MembershipContext } from '../context.js';
import type { MemberRecord } from '../members/member-record.js';
import type { MemberTransitions } from '../members/member-transitions.js';
import type { NameConflicts } from '../members/name-conflicts.js';
import type { Prober } from './prober.js';
import type { Probe, ProbeListener } from './probes.js';
import type { Suspicions } from './suspicions.js';

export class ProbeResults implements ProbeListener {
  constructor(
    private readonly context: MembershipContext,
    private readonly transitions: MemberTransitions,
    private readonly suspicions: Suspicions,
    private readonly nameConflicts: NameConflicts,
    private readonly prober: Prober,
  ) {}

  answered({ target }: Probe, how: 'ack' | 'heard' | 'link' | 'relay'): void {
    const { step, options } = this.context;
    const isSilent = step.mono - target.receivedAt > options.suspicionMs;
    if (how === 'relay' && (!target.linked || isSilent)) this.transitions.setSeen(target, false);
    // The member is alive, but its link transfers nothing, so a new one is opened.
    if (how === 'relay' && target.linked && isSilent) this.redial(target);
    this.nameConflicts.holderAnswered(target);
  }

  unanswered({ target, reason, since, version, isDeclared }: Probe): void {
    if (this.nameConflicts.isDisputed(target)) return this.gone(target);
    // A firewall may have dropped the connections, also those of the members that were asked (W7).
    if (target.linked) this.redial(target);
    this.transitions.setSeen(target, false);
    // The member has refuted meanwhile. If only some nodes reach it, they would suspect each new version in turn (M6).
    if (target.claim.kind === 'alive' && target.claim.version > version) return;
    this.suspicions.suspect(target, target.claim.version, this.context.table.self.node.incarnation);
    if (isDeclared) this.suspicions.declared(target);
    if (reason === 'scheduled') this.prober.probeSilentSince(since);
  }

  gone(target: MemberRecord): void {
    this.transitions.markDown(target, { kind: 'down', node: target.node, version: target.claim.version });
  }

  private redial(record: MemberRecord): void {
    const { step, options } = this.context;
    if (step.mono < record.redialAt) return;
    record.redialAt = step.mono + options.pushPullIntervalMs;
    step.redial(record.node);
  }
}
