/**
 * Selects the member for the next periodic probe: one per interval, independent of the cluster size (M6).
 * Chooses the longest silent one of the next few in random order, so a small cluster detects silence within
 * one round (M3). If even that member has just sent a message, such as a vote, every second probe is left out.
 */
import type { Probes } from './probes.js';
import { choose } from '../choose.js';
import type { MembershipContext } from '../context.js';
import type { LocalHealth } from './local-health.js';
import type { MemberRecord } from '../members/member-record.js';

const WINDOW = 16;

/** Number of further members that are probed after one did not answer. A partition affects several. */
const FURTHER_PROBES = 8;

export class Prober {
  private cursor = 0;
  private hasSkipped = false;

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
    const isSilent = (other: MemberRecord) => other.receivedAt < since && !this.probes.isRunning(other);
    for (const other of choose(table.others, FURTHER_PROBES, random, isSilent))
      this.probes.begin(other, 'hint');
  }

  private setTurn(inMs: number): void {
    const { timers, step, options } = this.context;
    timers.at(step.mono + inMs, () => {
      const target = this.next();
      // Probes also carry claims and compare views, so they never stop.
      const isFresh = target !== null && step.mono - target.receivedAt < options.probeIntervalMs;
      this.hasSkipped = isFresh && !this.hasSkipped;
      if (target && !this.hasSkipped) this.probes.begin(target, 'scheduled');
      this.setTurn(options.probeIntervalMs * this.health.factor());
    });
  }

  private next(): MemberRecord | null {
    const { table } = this.context;
    const { others } = table;
    let chosen: MemberRecord | null = null;
    for (let step = 0; step < WINDOW && step < others.length; step++) {
      const other = others[(this.cursor + step) % others.length];
      if (!other || this.probes.isRunning(other)) continue;
      if (!chosen || other.freshAt < chosen.freshAt) chosen = other;
    }
    this.cursor = others.length > 0 ? this.cursor % others.length : 0;
    if (!chosen) return null;
    table.swap(chosen.slot, this.cursor);
    this.cursor++;
    return chosen;
  }
}
