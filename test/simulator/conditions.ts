/**
 * Effects of the network between two hosts, separately for each direction: delay, loss, duplication,
 * reordering, cuts. Harsher than TCP, so no rule depends on the guarantees of TCP.
 */
import type { Random } from '@nest-cluster/protocol';
import type { Host } from './host.js';

/** Network conditions of a run or a scenario. Probabilities apply per frame. */
export interface NetworkQuality {
  /** Minimum delay of a frame, in milliseconds. */
  readonly delayMs: number;
  /** Mean of the additional exponential delay, in milliseconds. */
  readonly jitterMs: number;
  readonly loss: number;
  readonly duplication: number;
  /** Probability that a frame may overtake others on its link. */
  readonly reordering: number;
  /** Probability of an additional delay of up to `tailMs`. */
  readonly tail: number;
  readonly tailMs: number;
  /** Frames that are sent during a cut arrive after it, as with TCP, instead of being lost. */
  readonly retransmits: boolean;
}

export const CALM: NetworkQuality = {
  delayMs: 0.2,
  jitterMs: 0.2,
  loss: 0,
  duplication: 0,
  reordering: 0,
  tail: 0,
  tailMs: 0,
  retransmits: true,
};

export class Conditions {
  quality: NetworkQuality = CALM;
  /** How a dial across a cut fails: by a firewall that rejects, or by another secret. Default: it gets no answer. */
  cutAnswer: 'refused' | 'rejected' | undefined;
  /** Number of frames that `loss` has dropped. */
  lost = 0;
  private readonly cuts: Uint8Array;
  private readonly extraDelays: Float64Array;
  /** When the last cut of each direction began and ended. One that follows at the same instant continues it. */
  private readonly cutTimes = new Map<number, { readonly since: number; until: number }>();
  /** Numbers of cut and of slowed connections. Counting them on demand would take too long. */
  private cutCount = 0;
  private slowCount = 0;

  constructor(
    private readonly hosts: number,
    private readonly random: Random,
    private readonly readTime: () => number,
  ) {
    this.cuts = new Uint8Array(hosts * hosts);
    this.extraDelays = new Float64Array(hosts * hosts);
  }

  /** Cuts or restores one direction. */
  setCut(from: number, to: number, cut: boolean): void {
    const way = from * this.hosts + to;
    this.cutCount += Number(cut) - (this.cuts[way] ?? 0);
    this.cuts[way] = cut ? 1 : 0;
    const [now, last] = [this.readTime(), this.cutTimes.get(way)];
    if (cut) this.cutTimes.set(way, { since: last && last.until >= now ? last.since : now, until: Infinity });
    else if (last) last.until = Math.min(last.until, now);
  }

  /** Since when one direction has been cut without a break. */
  findCutStart(from: number, to: number): number {
    return this.cutTimes.get(from * this.hosts + to)?.since ?? Infinity;
  }

  isCut(from: number, to: number): boolean {
    return this.cuts[from * this.hosts + to] === 1;
  }

  /** A frame that is sent now would arrive. */
  passes(from: Host, to: Host): boolean {
    return !from.isUnreachable && !to.isUnreachable && !this.isCut(from.index, to.index);
  }

  /** Adds a fixed delay to one direction, in milliseconds. */
  setExtraDelay(from: number, to: number, ms: number): void {
    const way = from * this.hosts + to;
    this.slowCount += Number(ms > 0) - Number((this.extraDelays[way] ?? 0) > 0);
    this.extraDelays[way] = ms;
  }

  clear(): void {
    this.cutAnswer = undefined;
    this.cuts.fill(0);
    for (const times of this.cutTimes.values()) times.until = Math.min(times.until, this.readTime());
    this.extraDelays.fill(0);
    this.cutCount = 0;
    this.slowCount = 0;
  }

  /** The network loses at most this fraction of the frames, and delays none. */
  isFair(loss: number): boolean {
    const { quality } = this;
    return (
      quality.loss <= loss &&
      (quality.tail === 0 || quality.tailMs <= 100) &&
      this.cutCount === 0 &&
      this.slowCount === 0
    );
  }

  /** Maximum delay of a frame without jitter, in milliseconds. */
  longestDelay(): number {
    return this.extraDelays.reduce((longest, ms) => Math.max(longest, ms), this.quality.tailMs);
  }

  get hasCuts(): boolean {
    return this.cutCount > 0;
  }

  get isSlowed(): boolean {
    return this.slowCount > 0;
  }

  delay(from: number, to: number): number {
    const { delayMs, jitterMs, tail, tailMs } = this.quality;
    const extra = this.extraDelays[from * this.hosts + to] ?? 0;
    const jitter = -jitterMs * Math.log(1 - this.random());
    return delayMs + jitter + extra + (tail > 0 && this.random() < tail ? this.random() * tailMs : 0);
  }

  loses(): boolean {
    const isLost = this.happens(this.quality.loss);
    if (isLost) this.lost++;
    return isLost;
  }

  duplicates(): boolean {
    return this.happens(this.quality.duplication);
  }

  reorders(): boolean {
    return this.happens(this.quality.reordering);
  }

  private happens(probability: number): boolean {
    return probability > 0 && this.random() < probability;
  }
}
