/** The calls of this node for one key. The queue carries out one plan at a time, and gives each turn to a call when it is due. */
import type { Cancel, Runtime } from '../support/runtime.js';
import type { MissedTurns } from './missed-turns.js';
import type { RateCall, Turn } from './rate-call.js';
import { isUndecided, type RateEntries } from './rate-entries.js';
import type { RateRequest } from './rate-options.js';
import { RatePlan } from './rate-plan.js';
import { isSameRate } from './rate-state.js';

/** Pause after a plan that could not be written, in milliseconds. */
const RETRY_MS = 100;
/** During a write, the queue looks for overdue calls in this interval, in milliseconds. */
const WATCH_MS = 100;

export class RateQueue {
  private readonly calls = new Set<RateCall>();
  private readonly turnTimers = new Set<Cancel>();
  /** The request of the latest call. Its rate replaces the stored one, which the queue follows afterwards (Z8). */
  private latest!: RateRequest;
  private appliedRequest: RateRequest | undefined;
  /** The plan by which the queue sleeps. */
  private sleep: { readonly plan: RatePlan | undefined; readonly cancel: Cancel } | undefined;
  private isPlanning = false;
  private needsPlan = false;
  private hasPlace = false;

  constructor(
    private readonly entries: RateEntries,
    private readonly runtime: Runtime,
    private readonly missed: MissedTurns,
    private readonly onEmpty: () => void,
  ) {}

  addCall(call: RateCall): void {
    const { request } = call;
    const plan = this.sleep?.plan;
    this.latest = request;
    this.calls.add(call);
    if (plan && isSameRate(plan.queue.rate, request.rate)) {
      // A plan visits each call, so a flood of calls must not cause one each.
      const mono = this.runtime.mono();
      const delayMs = plan.estimateDelay(request.cost, mono);
      this.appliedRequest = request;
      if (!call.acceptsDelay(delayMs, mono)) {
        this.calls.delete(call);
        return call.answer(delayMs);
      }
      call.isAdmitted = true;
      plan.waitingCost += request.cost;
    } else this.wake();
    call.watchEnd(() => this.removeCall(call));
  }

  private wake(): void {
    this.sleep?.cancel();
    this.sleep = undefined;
    this.needsPlan = true;
    if (!this.isPlanning) void this.makePlans();
  }

  private removeCall(call: RateCall): void {
    if (!this.calls.delete(call)) return;
    const plan = this.sleep?.plan;
    if (plan && !call.hasTurn) plan.waitingCost -= call.request.cost;
    if (this.calls.size === 0 || (plan && plan.waitingCost <= 0)) this.wake();
  }

  private async makePlans(): Promise<void> {
    const { runtime } = this;
    let plan: RatePlan | undefined;
    this.isPlanning = true;
    while (this.needsPlan) {
      // The calls of one tick share a plan.
      await Promise.resolve();
      this.needsPlan = false;
      plan = this.calls.size > 0 || this.hasPlace ? await this.makePlan() : undefined;
    }
    this.isPlanning = false;
    if (this.calls.size === 0) {
      for (const cancel of this.turnTimers) cancel();
      return this.onEmpty();
    }
    if (plan?.waitingCost === 0) return;
    const sleepMs = plan ? Math.max(0, Math.ceil(plan.wakeAt - runtime.mono())) : RETRY_MS;
    this.sleep = { plan, cancel: runtime.after(sleepMs, () => this.wake()) };
  }

  /** Resolves with undefined after a failure. */
  private async makePlan(): Promise<RatePlan | undefined> {
    const { entries, latest } = this;
    let asked = this.listWaiting();
    let plan!: RatePlan;
    let isAlone = false;
    const endWatch = this.watchDeadlines();
    try {
      await entries.reserveTurns(latest, (state, now, localRate) => {
        isAlone = localRate !== undefined;
        const rate = localRate ?? (latest === this.appliedRequest ? state.rate : undefined) ?? latest.rate;
        // After slow conflicts, only the calls that came meanwhile can still wait for a turn. Another rate needs its own plan (Z8).
        const earlier = new Set(asked);
        asked = this.listWaiting().filter(
          (call) => earlier.has(call) || (!isAlone && isSameRate(call.request.rate, rate)),
        );
        for (const call of asked) call.expectAnswer(isAlone ? 0 : entries.answerMs, rate);
        plan = new RatePlan(state, now, {
          name: entries.nameQueue(latest),
          calls: asked,
          rate,
          hadPlace: this.hasPlace && !isAlone,
          aheadMs: entries.aheadMs,
          clocks: this.runtime.clocks(),
        });
        return plan.nextState;
      });
    } catch (error) {
      this.hasPlace = false;
      const mono = this.runtime.mono();
      for (const call of asked)
        if (!call.isAdmitted || !isUndecided(error) || mono >= call.until) call.fail(error);
      return undefined;
    } finally {
      endWatch();
    }
    this.appliedRequest = latest;
    this.hasPlace = plan.waitingCost > 0 && !isAlone;
    if (isAlone) entries.localTurns += plan.turns.length;
    else if (plan.turns.length > 0) entries.noteAnswer(this.runtime.mono() - plan.queue.clocks.mono);
    this.applyPlan(plan, asked);
    return plan;
  }

  /** A write with conflicts takes many round trips. A store that was fast until now reports its own error instead (Z5). */
  private watchDeadlines(): Cancel {
    const { runtime } = this;
    if (!this.entries.isSlow) return () => undefined;
    const look = (): void => {
      const mono = runtime.mono();
      cancel = runtime.after(WATCH_MS, look);
      for (const call of this.listWaiting()) call.endIfOverdue(mono);
    };
    let cancel = runtime.after(WATCH_MS, look);
    return () => cancel();
  }

  private applyPlan({ refusals, turns }: RatePlan, asked: readonly RateCall[]): void {
    for (const call of asked) call.isAdmitted = true;
    for (const { call, retryAfterMs } of refusals) call.answer(retryAfterMs);
    const mono = this.runtime.mono();
    for (const turn of turns) {
      turn.call.hasTurn = true;
      this.awaitTurn(turn, Math.ceil(mono - turn.plannedAt.mono));
    }
  }

  private awaitTurn(turn: Turn, answerMs: number): void {
    const { runtime } = this;
    const { call } = turn;
    const now = runtime.clocks();
    const leftMs = turn.plannedAt.mono + turn.delayMs - now.mono;
    if (leftMs > 0) {
      const cancel = runtime.after(Math.ceil(leftMs), () => {
        this.turnTimers.delete(cancel);
        this.awaitTurn(turn, answerMs);
      });
      this.turnTimers.add(cancel);
    } else if (call.isLate(turn, now) || this.entries.isPaused(call.request.key)) {
      if (!this.entries.isPaused(call.request.key)) this.missed.noteMissed(call.request.key, now.mono);
      call.missTurn(answerMs, now.mono);
      this.wake();
    } else {
      this.missed.noteMet();
      if (this.calls.has(call)) call.answer(0);
      else this.passOn(call.request.cost);
    }
  }

  /** Under overload the oldest call is about to time out, so most turns go to another call than they were reserved for (Z7). */
  private passOn(cost: number): void {
    let left = cost;
    for (const call of this.calls) {
      if (call.request.cost > left) continue;
      call.answer(0);
      left -= call.request.cost;
      if (left <= 0) return;
    }
  }

  private listWaiting(): RateCall[] {
    return [...this.calls].filter((call) => !call.hasTurn);
  }
}
