/**
 * Selects the member for the next periodic probe: one per interval, independent of the cluster size (M6).
 * Chooses the longest silent one of the next few in random order, so a small cluster detects silence within
 * one round (M3). If even that member has just sent a message, every second probe is left out.
 *
 * Renewals of the lease do the work of probes: the leader hears from each voter, and each voter from the leader. A member whose next
 * one is overdue is probed at once. While the leader watches all members in this way, probes only check the other links and compare
 * views, so they are rare.
 */
import type { Probes } from './probes.js';
import { choose } from '../choose.js';
import type { MembershipContext } from '../context.js';
import type { LocalHealth } from './local-health.js';
import type { MemberRecord } from '../members/member-record.js';
import type { NodeInfo } from '../../node.js';
import { DIAL_TURN_MAX_MS } from '../links/dial-turns.js';
import type { Timer } from '../timer-queue.js';

const WINDOW = 16;

/** Number of intervals between turns while the leader watches all members. */
const REST_INTERVALS = 4;

/** Number of further members that are probed after one did not answer. A partition affects several. */
const FURTHER_PROBES = 8;

/** Renewals of the lease that are frequent enough to replace probes. */
export interface Renewals {
  /** Time after which the next one is overdue, in milliseconds. */
  readonly overdueMs: number;
  /** Whether the leader hears from this node at each one. */
  readonly isAsked: (node: NodeInfo) => boolean;
}

export class Prober {
  private cursor = 0;
  private hasSkipped = false;
  private turn: Timer | null = null;
  private turnedAt = -Infinity;
  private readonly watches = new Map<MemberRecord, Timer>();

  constructor(
    private readonly context: MembershipContext,
    private readonly probes: Probes,
    private readonly health: LocalHealth,
  ) {}

  start(): void {
    const { options, random } = this.context;
    this.setTurn(options.probeIntervalMs * random());
  }

  /** Probes other members that have also been silent since then. */
  probeSilentSince(since: number): void {
    const { table, random } = this.context;
    const isSilent = (other: MemberRecord) => other.receivedAt < since && this.mayProbe(other);
    for (const other of choose(table.others, FURTHER_PROBES, random, isSilent))
      this.probes.begin(other, 'hint');
  }

  /** The leader has renewed its lease. */
  renewed(leader: MemberRecord, { overdueMs, isAsked }: Renewals): void {
    this.watch(leader, overdueMs);
    if (this.context.table.others.every(({ node, linked, seen }) => linked && seen && isAsked(node)))
      this.rest();
  }

  /** A voter has answered the renewal of this node. */
  voted(voter: MemberRecord, { overdueMs }: Renewals): void {
    this.watch(voter, overdueMs);
    if (this.watches.size === this.context.table.others.length) this.rest();
  }

  unwatch(record: MemberRecord): void {
    this.context.timers.cancel(this.watches.get(record) ?? null);
    this.watches.delete(record);
  }

  private get intervalMs(): number {
    return this.context.options.probeIntervalMs * this.health.factor();
  }

  private watch(record: MemberRecord, overdueMs: number): void {
    const { timers, step } = this.context;
    const overdue = (): void => {
      this.watches.delete(record);
      this.probes.begin(record, 'scheduled');
    };
    timers.cancel(this.watches.get(record) ?? null);
    this.watches.set(record, timers.at(step.mono + overdueMs * this.health.factor(), overdue, true));
  }

  /** Puts off the next turn, which so comes by itself when the renewals end. The rare probes need no wake-up of their own. */
  private rest(): void {
    const { step, table } = this.context;
    if (table.suspects > 0 || this.health.factor() > 1) return;
    const restMs = REST_INTERVALS * this.intervalMs;
    if (step.mono - this.turnedAt >= restMs) this.takeTurn(restMs);
    else this.setTurn(this.intervalMs);
  }

  private setTurn(inMs: number): void {
    const { timers, step, options } = this.context;
    timers.cancel(this.turn);
    this.turn = timers.at(step.mono + inMs, () => this.takeTurn(options.probeIntervalMs));
  }

  private takeTurn(freshMs: number): void {
    this.turnedAt = this.context.step.mono;
    const target = this.next();
    // Probes also carry claims and compare views, so they never stop.
    const isFresh = target !== null && this.turnedAt - target.receivedAt < freshMs;
    this.hasSkipped = isFresh && !this.hasSkipped;
    if (target && !this.hasSkipped) this.probes.begin(target, 'scheduled');
    this.setTurn(this.intervalMs);
  }

  /** A new member is watched by those that have a link to it. A probe would make four nodes dial it out of turn. */
  private mayProbe(other: MemberRecord): boolean {
    const isLinking =
      !other.linked && !other.wasTried && this.context.step.mono - other.freshAt < DIAL_TURN_MAX_MS;
    return !isLinking && !this.probes.isRunning(other);
  }

  private next(): MemberRecord | null {
    const { table } = this.context;
    const { others } = table;
    let chosen: MemberRecord | null = null;
    for (let step = 0; step < WINDOW && step < others.length; step++) {
      const other = others[(this.cursor + step) % others.length];
      if (!other || !this.mayProbe(other)) continue;
      if (!chosen || other.freshAt < chosen.freshAt) chosen = other;
    }
    this.cursor = others.length > 0 ? this.cursor % others.length : 0;
    if (!chosen) return null;
    table.swap(chosen.slot, this.cursor);
    this.cursor++;
    return chosen;
  }
}
