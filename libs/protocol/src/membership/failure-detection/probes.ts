/**
 * Checks whether a member is alive. A probe is sent over the link. Without an answer, other members are asked
 * to probe, too. Without any result the member becomes suspect. A closed link is only a hint: the member is
 * dialled again, and others are asked at once. If both connections are refused, its process is gone (M2).
 */
import type { GoneClaim, MembershipMessage } from '../../message.js';
import { isUp } from '../../node.js';
import type { Timer } from '../timer-queue.js';
import { choose } from '../choose.js';
import type { Dialer } from '../links/dialer.js';
import type { Disseminator } from '../dissemination/disseminator.js';
import type { MembershipContext } from '../context.js';
import { SECOND_DIAL_MS } from '../limits.js';
import type { LocalHealth } from './local-health.js';
import type { MemberRecord } from '../members/member-record.js';

/**
 * `scheduled`: the periodic probe. `hint`: there is a sign of a failure. `urgent`: other decisions wait for
 * the result, so direct and indirect probes start together.
 */
export type ProbeReason = 'scheduled' | 'hint' | 'urgent';

export interface Probe {
  readonly target: MemberRecord;
  readonly reason: ProbeReason;
  readonly number: number;
  readonly since: number;
  /** Version of the target's claim at `since`. */
  readonly version: number;
  /** Duration of each of the two phases, in milliseconds. */
  readonly timeoutMs: number;
  /** Members that were asked to probe and have not answered. */
  readonly asked: Set<MemberRecord>;
  answers: number;
  isIndirect: boolean;
  refusedHere: number;
  refusedThere: boolean;
  /** Another node has declared the target dead. */
  isDeclared: boolean;
  timer: Timer | null;
}

export interface ProbeListener {
  /** `relay`: only another member has reached it. */
  answered(probe: Probe, how: 'ack' | 'heard' | 'link' | 'relay'): void;
  unanswered(probe: Probe): void;
  /** The kernel of its host refused connections from here and from other members: the process is gone. */
  gone(target: MemberRecord): void;
}

type IndirectAck = MembershipMessage & { readonly type: 'indirectAck' };

export class Probes {
  private readonly byTarget = new Map<MemberRecord, Probe>();
  private readonly byNumber = new Map<number, Probe>();
  /** The last probe that another message has ended. A vote often overtakes the answer, whose time still counts. */
  private overtaken: Probe | undefined;

  constructor(
    private readonly context: MembershipContext,
    private readonly disseminator: Disseminator,
    private readonly dialer: Dialer,
    private readonly health: LocalHealth,
    private readonly listener: ProbeListener,
  ) {}

  /** Duration of each of the two phases of a new probe, in milliseconds. */
  get timeoutMs(): number {
    return this.context.options.probeTimeoutMs * this.health.factor();
  }

  isRunning(target: MemberRecord): boolean {
    return this.byTarget.has(target);
  }

  begin(target: MemberRecord, reason: ProbeReason): void {
    const running = this.byTarget.get(target);
    if (running && (running.reason === 'urgent' || reason !== 'urgent')) return;
    this.drop(target);
    const { step, table, timers } = this.context;
    const probe: Probe = {
      target,
      reason,
      number: step.number(),
      since: step.mono,
      version: target.claim.version,
      timeoutMs: this.timeoutMs,
      asked: new Set(),
      answers: 0,
      isIndirect: false,
      refusedHere: 0,
      refusedThere: false,
      isDeclared: false,
      timer: null,
    };
    this.byTarget.set(target, probe);
    this.byNumber.set(probe.number, probe);
    target.freshAt = step.mono;
    if (target.linked) {
      const claims = this.disseminator.claimsFor(target);
      step.send(target, { type: 'probe', seq: probe.number, digest: table.digest, claims });
    }
    if (!target.linked || reason === 'urgent') this.askOthers(probe);
    else probe.timer = timers.at(step.mono + probe.timeoutMs, () => this.askOthers(probe), true);
  }

  /** Another node has declared the member dead. Probes it, and forwards the claim, so that it can refute. */
  declared(target: MemberRecord, claim: GoneClaim): void {
    this.begin(target, 'hint');
    const probe = this.byTarget.get(target);
    if (!probe || probe.isDeclared) return;
    probe.isDeclared = true;
    this.context.step.send(target, { type: 'gossip', claims: [claim] });
    this.checkEvidence(probe);
  }

  drop(target: MemberRecord): void {
    const probe = this.byTarget.get(target);
    if (probe) this.end(probe);
  }

  dropAll(): void {
    for (const probe of this.byTarget.values()) this.end(probe);
  }

  /** True if this acknowledges one of the pending probes. */
  acked(number: number, from: MemberRecord): boolean {
    const isOvertaken = this.overtaken?.number === number;
    const probe = isOvertaken ? this.overtaken : this.byNumber.get(number);
    if (probe?.target !== from) return false;
    this.context.step.probed(from.node.incarnation, this.context.step.mono - probe.since);
    if (isOvertaken) {
      this.overtaken = undefined;
      return true;
    }
    if (!probe.isIndirect) this.health.better();
    this.answered(probe, 'ack');
    return true;
  }

  /**
   * Any message proves that its sender is alive. In a conflict over a name, only an answer to the probe does.
   */
  received(from: MemberRecord): void {
    const probe = this.byTarget.get(from);
    if (!probe || probe.reason === 'urgent') return;
    this.overtaken = probe;
    this.answered(probe, 'heard');
  }

  linked(target: MemberRecord): void {
    const probe = this.byTarget.get(target);
    if (probe) this.answered(probe, 'link');
  }

  /** A link closed to the target of a probe, or to a member that was asked. */
  unlinked(record: MemberRecord): void {
    for (const probe of this.byTarget.values()) {
      if (probe.asked.delete(record)) this.checkEvidence(probe);
    }
    if (!isUp(record)) return;
    const reason = this.byTarget.get(record)?.reason === 'urgent' ? 'urgent' : 'hint';
    this.drop(record);
    this.begin(record, reason);
  }

  relayed(from: MemberRecord, message: IndirectAck): void {
    const probe = this.byNumber.get(message.seq);
    if (probe?.target.node.incarnation !== message.target || !probe.asked.delete(from)) return;
    probe.answers++;
    if (message.outcome === 'reached') return this.answered(probe, 'relay');
    if (message.outcome === 'refused') probe.refusedThere = true;
    this.checkEvidence(probe);
  }

  /** The kernel refused the connection to the member's address. */
  refused(target: MemberRecord): void {
    if (!isUp(target) || target.linked) return;
    this.begin(target, 'hint');
    const probe = this.byTarget.get(target);
    if (!probe) return;
    probe.refusedHere++;
    this.checkEvidence(probe);
  }

  /**
   * A dial failed without a refusal. The kernel of a terminating process may accept and drop connections before it
   * refuses them (M2).
   */
  unreached(target: MemberRecord): void {
    const probe = this.byTarget.get(target);
    if (probe?.isIndirect && !target.linked) this.dialAgain(probe);
  }

  private askOthers(probe: Probe): void {
    const { step, timers } = this.context;
    const { target } = probe;
    probe.isIndirect = true;
    probe.timer = timers.at(step.mono + probe.timeoutMs, () => this.giveUp(probe), true);
    this.ask(probe);
    if (!target.linked) this.dial(target);
  }

  private dial(target: MemberRecord): void {
    if (this.context.table.isDisplaced(target)) this.refused(target);
    else this.dialer.dialNow(target.node.address);
  }

  private ask(probe: Probe): void {
    const { step, table, options, random } = this.context;
    const { target } = probe;
    const canHelp = (other: MemberRecord) => other.linked && other !== target && other.claim.kind === 'alive';
    const held = target.claim.kind === 'suspect' ? target.claim : undefined;
    for (const other of choose(table.others, options.indirectProbes, random, canHelp)) {
      probe.asked.add(other);
      const claims = this.disseminator.claimsFor(other, held);
      step.send(other, { type: 'indirectProbe', seq: probe.number, target: target.node, claims });
    }
  }

  /** Decides whether there is enough evidence that the process is gone. */
  private checkEvidence(probe: Probe): void {
    // An open link may be cut. The target has not answered on it, because others were asked.
    if (probe.isDeclared && probe.refusedThere) return this.gone(probe);
    if (probe.target.linked || !probe.isIndirect) return;
    if (probe.asked.size === 0 && probe.answers === 0) this.ask(probe);
    const isAlone = probe.asked.size === 0 && probe.answers === 0;
    const isConfirmed = probe.refusedThere || probe.isDeclared || (isAlone && probe.refusedHere > 1);
    if (probe.refusedHere > 0 && isConfirmed) this.gone(probe);
    else if (probe.refusedHere === 1 && isAlone) this.dialAgain(probe);
  }

  private gone(probe: Probe): void {
    this.end(probe);
    this.listener.gone(probe.target);
  }

  private dialAgain(probe: Probe): void {
    const { timers, step } = this.context;
    timers.at(step.mono + SECOND_DIAL_MS, () => {
      if (this.byTarget.get(probe.target) === probe) this.dial(probe.target);
    });
  }

  private answered(probe: Probe, how: 'ack' | 'heard' | 'link' | 'relay'): void {
    this.end(probe);
    this.listener.answered(probe, how);
  }

  private giveUp(probe: Probe): void {
    this.end(probe);
    this.listener.unanswered(probe);
    // No other member answered in time, so this node itself may be slow.
    if (probe.answers === 0) this.health.worse();
  }

  private end(probe: Probe): void {
    this.context.timers.cancel(probe.timer);
    this.byTarget.delete(probe.target);
    this.byNumber.delete(probe.number);
  }
}
