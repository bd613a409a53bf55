/**
 * Decides which calls of one queue get a turn, which wait, and which are refused.
 *
 * A turn is reserved only shortly before it is due, so a call that ends takes no later turn with it (Z7). Until then the queue has a place
 * in the line of its key. The first queue reserves a few turns, and goes to the end. If it does not, the next one passes it when the time
 * of those turns is over, and removes its place.
 */
import type { Instant } from '@nest-cluster/protocol';
import type { RateCall, Turn } from './rate-call.js';
import { changeRate, delayOf, planTurn, type Place, type Rate, type RateState } from './rate-state.js';

/** One write reserves the turns of at least this many milliseconds. */
const SPAN_MS = 50;
/** A queue that was passed may reserve this much earlier, in milliseconds. Otherwise a node with a faster clock would always pass it. */
const PASSED_MS = 2_000;
/** A queue looks at its copy of the entry in these intervals, in milliseconds, because other nodes may change the line or the limit. */
const LOOK_MS = { min: 10, max: 500 };

export interface QueueView {
  readonly name: string;
  /** The calls without a turn, oldest first. */
  readonly calls: readonly RateCall[];
  readonly rate: Rate;
  readonly hadPlace: boolean;
  /** How long before a turn its reservation must begin, in milliseconds. */
  readonly aheadMs: number;
  readonly clocks: Instant;
}

export class RatePlan {
  readonly turns: Turn[] = [];
  readonly refusals: { readonly call: RateCall; readonly retryAfterMs: number }[] = [];
  /** The state to write, or undefined if the stored one is good enough. */
  readonly nextState: RateState | undefined;
  /** The cost of the calls that go on waiting. */
  waitingCost = 0;
  private nextCost = 0;
  private firstCost = 0;
  private state: RateState;
  private ahead: readonly Place[];
  private behind: readonly Place[];
  private readonly spanMs: number;
  /** The queue begins to reserve when its first turn is at most this many milliseconds away. */
  private readonly beginMs: number;
  private othersCost = { rounds: -1, cost: 0 };

  /** `now` is the date by the clock of the cluster. */
  constructor(
    stored: RateState,
    private readonly now: number,
    readonly queue: QueueView,
  ) {
    const { line = [] } = stored;
    const index = line.findIndex((place) => place.queue === queue.name);
    const wasPassed = queue.hadPlace && index < 0;
    this.state = changeRate(stored, queue.rate, now);
    const hasNewRate = this.state !== stored && stored.at > 0;
    this.ahead = wasPassed ? [] : line.slice(0, index < 0 ? undefined : index);
    this.behind = line.slice(this.ahead.length + Number(index >= 0));
    this.spanMs = Math.max(SPAN_MS, queue.aheadMs);
    const earlierMs = wasPassed ? PASSED_MS : line.length === 0 ? this.spanMs : 0;
    this.beginMs = queue.aheadMs + earlierMs;
    this.sortCalls();
    const needsWrite = hasNewRate || this.turns.length > 0 || this.isOutdated(line[index]);
    this.nextState = needsWrite ? { ...this.state, line: this.formLine() } : undefined;
  }

  /** Monotonic time at which the queue has to plan again. */
  get wakeAt(): number {
    const { state, now, queue, firstCost } = this;
    const freeMs = delayOf(state, queue.rate, firstCost, now) - queue.aheadMs;
    const lookMs = Math.min(Math.max(Math.abs(freeMs), LOOK_MS.min), LOOK_MS.max);
    const ownMs = freeMs + this.costOfOthers(0) * queue.rate.turnMs;
    return queue.clocks.mono + Math.max(1, Math.min(lookMs, ownMs));
  }

  /** Milliseconds until the turn of a call at the end of the queue, if no call ends early and no other queue grows. */
  estimateDelay(cost: number, mono: number): number {
    const { state, queue, waitingCost } = this;
    const before = waitingCost + this.costOfOthers(Math.floor(waitingCost / (this.nextCost || 1)));
    const delayMs = delayOf(state, queue.rate, before + Math.min(cost, queue.rate.burst), this.now);
    return Math.max(0, Math.ceil(delayMs - (mono - queue.clocks.mono)));
  }

  private sortCalls(): void {
    const { calls, clocks, aheadMs } = this.queue;
    let reachMs = this.beginMs;
    for (const call of calls) {
      const delayMs = this.estimateDelay(call.request.cost, clocks.mono);
      if (!call.acceptsDelay(delayMs, clocks.mono)) this.refusals.push({ call, retryAfterMs: delayMs });
      else if (this.waitingCost > 0 || delayMs > Math.max(reachMs, call.leadMs)) this.keepWaiting(call);
      else {
        if (this.turns.length === 0 && reachMs < Infinity) reachMs = Math.max(delayMs, aheadMs) + this.spanMs;
        this.reserveTurn(call);
      }
    }
  }

  private reserveTurn(call: RateCall): void {
    const { rate, clocks } = this.queue;
    const { delayMs, state } = planTurn(this.state, rate, call.request.cost, this.now, call.leadMs);
    this.state = state;
    this.turns.push({ call, rate, plannedAt: clocks, delayMs });
  }

  private keepWaiting({ request: { cost } }: RateCall): void {
    if (this.waitingCost === 0) {
      this.firstCost = cost;
      if (this.turns.length > 0) this.moveToEnd();
    }
    if (this.waitingCost * this.queue.rate.turnMs <= this.spanMs) this.nextCost += cost;
    this.waitingCost += cost;
  }

  private moveToEnd(): void {
    [this.ahead, this.behind] = [this.behind, []];
    this.othersCost = { rounds: -1, cost: 0 };
  }

  /** What the other queues reserve until this one has gone through the line so many times. A long queue asks for each call. */
  private costOfOthers(rounds: number): number {
    if (rounds !== this.othersCost.rounds)
      this.othersCost = { rounds, cost: costOf(this.ahead, rounds + 1) + costOf(this.behind, rounds) };
    return this.othersCost.cost;
  }

  /** Other nodes only estimate with the total cost, so a small change is not worth a write. */
  private isOutdated(place: Place | undefined): boolean {
    const storedCost = place?.totalCost ?? 0;
    return this.waitingCost > 2 * storedCost || storedCost > 2 * this.waitingCost;
  }

  private formLine(): readonly Place[] {
    const { ahead, behind, nextCost, waitingCost: totalCost } = this;
    if (totalCost > 0) return [...ahead, { queue: this.queue.name, nextCost, totalCost }, ...behind];
    return this.turns.length > 0 ? behind : [...ahead, ...behind];
  }
}

function costOf(places: readonly Place[], rounds: number): number {
  return places.reduce((sum, { nextCost, totalCost }) => sum + Math.min(totalCost, nextCost * rounds), 0);
}
