/**
 * The calls of this node that search a permit of one key, in their order (Z6). One survey of the slots serves them all: if n slots are
 * free, the first n calls of the cluster each try one, at the same time. Only the lock on the slot gives safety.
 */
import type { SlotSurvey } from '../backend/membership-and-registers.js';
import type { Decisions } from '../coordination/decisions.js';
import { nameOf, queueKeyOf, slotKeyOf } from './lock-names.js';

/** A call as its line sees it. */
export interface PermitSeeker {
  /** The value of its call for the queue lock, if it has made one. */
  readonly ticket: string | undefined;
  /** It holds the queue lock. */
  readonly isFirst: boolean;
  /** It waits no longer, and takes any slot that is free. */
  readonly isLastTry: boolean;
  /** The slots that it has tried in vain since it last waited. */
  readonly tried: ReadonlySet<number>;
  /** Undefined: no slot is free for it. */
  offerSlot(slot: number | undefined): void;
}

export class PermitLine {
  readonly seekers = new Set<PermitSeeker>();
  /** The slot that each call is trying. */
  readonly claims = new Map<PermitSeeker, number>();
  private readonly slots: readonly string[];
  private isSurveying = false;
  private due: { readonly wakes: boolean } | undefined;

  constructor(
    private readonly key: string,
    permits: number,
    private readonly decisions: Decisions,
    private readonly ended: () => void,
  ) {
    this.slots = Array.from({ length: permits }, (_, slot) => nameOf(slotKeyOf(key, slot)));
  }

  /** A new call would get no slot before an earlier one that has found none. */
  get hasQueued(): boolean {
    for (const seeker of this.seekers)
      if (seeker.ticket !== undefined && !this.claims.has(seeker)) return true;
    return false;
  }

  /** `wakes`: other nodes may not know that a slot is free for them. */
  requestSurvey(wakes = false): void {
    this.due = { wakes: wakes || this.due?.wakes === true };
    if (!this.isSurveying) void this.runSurveys();
  }

  removeSeeker(seeker: PermitSeeker): void {
    this.seekers.delete(seeker);
    this.claims.delete(seeker);
    if (!this.isSurveying && this.seekers.size === 0) this.ended();
  }

  private async runSurveys(): Promise<void> {
    const { slots, claims } = this;
    this.isSurveying = true;
    // The calls of one turn share a survey.
    for (await Promise.resolve(); this.due !== undefined;) {
      const { wakes } = this.due;
      this.due = undefined;
      const seekers = [...this.seekers].filter((seeker) => !claims.has(seeker));
      const claimed = new Set(claims.values());
      const tickets = seekers.slice(0, slots.length).map(({ ticket }) => ticket);
      const queue = nameOf(queueKeyOf(this.key));
      const survey = await this.decisions.registers.surveySlots({ queue, slots, claimed, tickets, wakes });
      this.offerSlots(seekers, survey);
    }
    this.isSurveying = false;
    if (this.seekers.size === 0) this.ended();
  }

  private offerSlots(seekers: readonly PermitSeeker[], { free, doubtful, ahead }: SlotSurvey): void {
    const { random } = this.decisions.runtime;
    const left = new Set(free);
    for (const [at, seeker] of seekers.entries()) {
      if (!this.seekers.has(seeker)) continue;
      const { ticket, isFirst, isLastTry, tried } = seeker;
      const others = ahead[at] ?? Infinity;
      let slot: number | undefined;
      if (isFirst || isLastTry || at + others < free.length) {
        const open = [...left].filter((each) => !tried.has(each));
        // The places in the queue keep the nodes apart. Calls without one choose by chance among the other slots.
        const first = isLastTry ? 0 : Math.min(others, open.length - 1);
        slot = open[first + (ticket === undefined ? Math.floor(random() * (open.length - first)) : 0)];
      }
      if (isLastTry && tried.size === 0) slot ??= doubtful[at % doubtful.length];
      if (slot !== undefined) {
        left.delete(slot);
        this.claims.set(seeker, slot);
      }
      seeker.offerSlot(slot);
    }
  }
}

/** The lines of this node. Calls that disagree on `permits` have different ones. */
export class PermitLines {
  private readonly byName = new Map<string, Map<number, PermitLine>>();

  constructor(private readonly decisions: Decisions) {}

  openLine(key: string, permits: number): PermitLine {
    const name = nameOf(key);
    const lines = this.byName.get(name) ?? new Map<number, PermitLine>();
    const line: PermitLine =
      lines.get(permits) ??
      new PermitLine(key, permits, this.decisions, () => {
        if (lines.get(permits) === line && lines.delete(permits) && lines.size === 0)
          this.byName.delete(name);
      });
    this.byName.set(name, lines.set(permits, line));
    return line;
  }

  /** `name` is that of the register of slot 0. */
  noteFreeSlot(name: string): void {
    for (const line of this.byName.get(name)?.values() ?? []) line.requestSurvey();
  }
}
