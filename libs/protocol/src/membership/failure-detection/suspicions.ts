/**
 * Running suspicions. A suspicion lasts `suspicionMs` times a factor that grows with log10 of the number of
 * members. Without confirmations it lasts `suspicionStretch` times longer, so a single slow node cannot get
 * others declared dead (M3, M4). After Lifeguard (Dadgar, Phillips, Currey, 2017).
 */
import { isUp, type Incarnation } from '../../node.js';
import type { Timer } from '../timer-queue.js';
import type { Disseminator } from '../dissemination/disseminator.js';
import type { MembershipContext } from '../context.js';
import { suspect, type MemberRecord } from '../members/member-record.js';
import type { MemberTransitions } from '../members/member-transitions.js';

interface Suspicion {
  readonly record: MemberRecord;
  readonly version: number;
  since: number;
  readonly suspectedBy: Set<Incarnation>;
  /** Another node has declared the member dead, which counts as all confirmations. */
  isDeclared: boolean;
  timer: Timer | null;
}

/** Number of confirmations after which a suspicion has its minimum duration. */
const CONFIRMATIONS = 2;

export class Suspicions {
  private readonly running = new Map<Incarnation, Suspicion>();

  constructor(
    private readonly context: MembershipContext,
    private readonly transitions: MemberTransitions,
    private readonly disseminator: Disseminator,
  ) {}

  /** `by` reports that this member does not answer. */
  suspect(record: MemberRecord, version: number, by: Incarnation): void {
    const known = this.running.get(record.node.incarnation);
    if (known && known.version >= version) return this.confirm(known, by);
    if (known) this.drop(record);
    const suspicion = this.begin(record, version);
    if (this.mayConfirm(by)) suspicion.suspectedBy.add(by);
    this.transitions.suspect(record, suspect(record.node, version, by));
    this.setTimer(suspicion);
    // Fewer members can confirm now, so running suspicions need fewer confirmations.
    if (this.confirmers() < CONFIRMATIONS) for (const other of this.running.values()) this.setTimer(other);
  }

  /** Another node has declared this suspect dead. The suspicion has its minimum duration from now on. */
  declared(record: MemberRecord): void {
    const suspicion = this.running.get(record.node.incarnation);
    if (!suspicion) return;
    suspicion.isDeclared = true;
    this.setTimer(suspicion);
  }

  drop(record: MemberRecord): void {
    const suspicion = this.running.get(record.node.incarnation);
    if (!suspicion) return;
    this.context.timers.cancel(suspicion.timer);
    this.running.delete(record.node.incarnation);
  }

  /** Extends all suspicions, because this node itself was paused (T3). */
  extend(byMs: number): void {
    for (const suspicion of this.running.values()) suspicion.since += byMs;
  }

  /** Drops all suspicions, because the evidence of this node is void (T2). */
  dropAll(): void {
    for (const { record } of this.running.values()) {
      this.drop(record);
      this.transitions.clearSuspicion(record);
    }
  }

  private begin(record: MemberRecord, version: number): Suspicion {
    const suspicion: Suspicion = {
      record,
      version,
      since: this.context.step.mono,
      suspectedBy: new Set(),
      isDeclared: false,
      timer: null,
    };
    this.running.set(record.node.incarnation, suspicion);
    return suspicion;
  }

  private confirm(suspicion: Suspicion, by: Incarnation): void {
    const { suspectedBy, record, version } = suspicion;
    if (suspectedBy.has(by) || suspectedBy.size > CONFIRMATIONS || !this.mayConfirm(by)) return;
    suspectedBy.add(by);
    this.disseminator.announce(suspect(record.node, version, by));
    this.setTimer(suspicion);
  }

  private mayConfirm(by: Incarnation): boolean {
    const member = this.context.table.get(by);
    return member !== undefined && isUp(member);
  }

  private setTimer(suspicion: Suspicion): void {
    const { timers } = this.context;
    const end = suspicion.since + this.lastsMs(suspicion);
    if (suspicion.timer?.run && suspicion.timer.at <= end) return;
    timers.cancel(suspicion.timer);
    suspicion.timer = timers.at(end, () => this.declareDead(suspicion), true);
  }

  private declareDead({ record, version }: Suspicion): void {
    this.drop(record);
    this.transitions.markDown(record, { kind: 'down', node: record.node, version });
  }

  /** Number of members that can confirm: up, not suspect, and not this node. */
  private confirmers(): number {
    const { others, suspects } = this.context.table;
    return others.length - suspects;
  }

  private lastsMs(suspicion: Suspicion): number {
    const { options, table } = this.context;
    const shortest = options.suspicionMs * Math.max(1, Math.log10(table.size()));
    const wanted = Math.min(CONFIRMATIONS, this.confirmers());
    if (wanted <= 0 || suspicion.isDeclared) return shortest;
    const confirmed = Math.min(wanted, Math.max(0, suspicion.suspectedBy.size - 1));
    const progress = Math.log(confirmed + 1) / Math.log(wanted + 1);
    return shortest * (options.suspicionStretch - (options.suspicionStretch - 1) * progress);
  }
}
