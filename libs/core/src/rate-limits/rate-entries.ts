/** Where the state of each rate limit is: in a conditional entry, or on this node while it counts alone (Z5). */
import { hash } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, isUp, RATE_PREFIX, STORE_DEFAULTS } from '@nest-cluster/protocol';
import { Once } from '../support/once.js';
import { inBackground } from '../support/runtime.js';
import { codeOf, isRecord, messageOf } from '../support/unknown-value.js';
import { WaitClock } from '../support/wait-clock.js';
import type { Cluster } from '../membership/cluster.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { Decisions } from '../coordination/decisions.js';
import type { ClusterStore } from '../store/cluster-store.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { OWN_CLUSTER, OWN_STORE } from '../node/tokens.js';
import { holdsWithin } from '../support/with-timeout.js';
import type { RateRequest } from './rate-options.js';
import { addPause, endOfState, UNUSED, type Rate, type RateState } from './rate-state.js';

/** Each node expires entries by its own clock. So an entry outlives its state by the lead of the fastest one, and by this many milliseconds. */
const SPARE_MS = 10_000;
/** Longer than `ClusterClock` waits for the clocks of other nodes, in milliseconds. */
const CLOCK_WAIT_MS = 5_000;
const LOCAL_KEYS_MAX = 10_000;
const UNDECIDED: readonly unknown[] = [
  'CLUSTER_NO_LEADER',
  'CLUSTER_QUORUM_UNAVAILABLE',
  'CLUSTER_STORE_UNAVAILABLE',
];
/** Pause between two attempts of a node that counts alone to reach the cluster, in milliseconds. */
const PROBE_MS = 100;
/** A node reserves a turn at least and at most this long before it is due, in milliseconds. */
const AHEAD_MS = { min: 20, max: 2_000 };
/** The store counts as slow if a write takes this many milliseconds. */
const SLOW_MS = 250;

/** Returns the next state, or undefined to leave it. It may be called again, and only its last result counts. */
type Reserve = (state: RateState, now: number, localRate?: Rate) => RateState | undefined;

@Injectable()
export class RateEntries {
  /** Number of turns that this node has given alone. */
  localTurns = 0;
  /** How long the answer to a reservation may take, in milliseconds. Unlike `writeMs`, it leaves out the attempts that had a conflict. */
  answerMs = 0;
  private lastAnswerMs = 0;
  private slowestAnswerMs = 0;
  private readonly local = new Map<string, RateState>();
  private readonly logger = new TextLogger('ClusterRateLimiter');
  /** True from a failed write until the cluster answers again. Calls with `localLimit` do not wait for it meanwhile. */
  private isAlone = false;
  private readonly warning = new Once();
  /** How long the last writes took, in milliseconds. */
  private writeMs = 0;
  private readonly waits: WaitClock;
  private clockWait: Promise<unknown> | undefined;

  constructor(
    @Inject(OWN_STORE) private readonly store: ClusterStore,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(Decisions) private readonly decisions: Decisions,
  ) {
    this.waits = new WaitClock(inBackground(decisions.runtime));
  }

  /** How long before a turn its reservation must begin, in milliseconds. */
  get aheadMs(): number {
    return Math.min(AHEAD_MS.min + 2 * this.writeMs, AHEAD_MS.max);
  }

  get isSlow(): boolean {
    return this.writeMs >= SLOW_MS;
  }

  /** The slowest recent answer covers the jitter. The last two bound it, so that a single stall does not delay later calls. */
  noteAnswer(ms: number): void {
    this.slowestAnswerMs = Math.max(ms, 0.95 * this.slowestAnswerMs);
    this.answerMs = Math.ceil(Math.min(this.slowestAnswerMs, 3 * Math.min(ms, this.lastAnswerMs)));
    this.lastAnswerMs = ms;
  }

  /** Names this node's queue of a key in the line. Calls that may be counted alone have a queue of their own. */
  nameQueue({ localRate }: RateRequest): string {
    return `${this.cluster.self.incarnation}${localRate ? ' local' : ''}`;
  }

  async reserveTurns({ key, localRate }: RateRequest, reserve: Reserve): Promise<void> {
    if (!this.knowsTime()) await this.awaitTime();
    if (localRate && this.isAlone)
      return this.decisions.turn.run(async () => this.reserveAlone(key, localRate, reserve));
    // The copy of this node is enough to refuse a call or to let it wait. So a flood of calls costs no messages.
    if (reserve(this.peekState(key), this.clock.now()) === undefined) return;
    try {
      await this.changeState(key, (state) => reserve(state, this.clock.now()));
    } catch (error) {
      if (localRate === undefined || !isUndecided(error)) throw error;
      if (this.warning.isFirst())
        this.logger.warn(`this node counts the rate limits with localLimit alone: ${messageOf(error)}`);
      if (!this.isAlone) this.probeCluster(key);
      this.reserveAlone(key, localRate, reserve);
    }
  }

  async pauseKey(key: string, ms: number): Promise<void> {
    if (!this.knowsTime()) await this.awaitTime();
    const until = this.clock.now() + ms;
    // The pause holds on this node at once, and also if the cluster cannot store it.
    this.keepLocal(key, addPause(this.local.get(key) ?? UNUSED, until));
    await this.changeState(key, (state) => addPause(state, until));
    // From now on only the entry has the pause, so that a reset on another node ends it.
    const own = this.local.get(key);
    if (own?.pausedUntil === until) this.local.set(key, { ...own, pausedUntil: 0 });
  }

  /** The queues keep their places. */
  async resetKey(key: string): Promise<void> {
    this.local.delete(key);
    await this.store.internals.changeEntry(
      entryKeyOf(key),
      (value) =>
        value === undefined ? undefined : { ...UNUSED, line: this.readState(key, value).line ?? [] },
      () => SPARE_MS,
    );
  }

  /** As far as this node knows. An entry that it cannot read counts as a pause, and the next reservation reports the error. */
  isPaused(key: string): boolean {
    try {
      const { pausedUntil } = this.peekState(key);
      return pausedUntil > 0 && pausedUntil > this.clock.now();
    } catch {
      return true;
    }
  }

  private peekState(key: string): RateState {
    return this.readState(key, this.store.internals.keySpace.read(entryKeyOf(key))?.peek());
  }

  private readState(key: string, value: unknown = UNUSED): RateState {
    if (isState(value)) return addPause(value, this.local.get(key)?.pausedUntil ?? 0);
    throw new ClusterError(
      'CLUSTER_ENTRY_UNREADABLE',
      `${entryKeyOf(key)} is no rate limit of this version; update this node, or delete the entry`,
    );
  }

  private async changeState(key: string, change: (state: RateState) => RateState | undefined): Promise<void> {
    const since = this.waits.mono();
    const writing = this.store.internals.changeEntry(
      entryKeyOf(key),
      (value) => change(this.readState(key, value)),
      (state) => Math.max(0, endOfState(state) - this.clock.now()) + this.clock.measureLead() + SPARE_MS,
    );
    await this.waits.waitFor(writing);
    this.writeMs = Math.max(this.waits.mono() - since, this.writeMs / 2);
    if (this.warning.reset()) this.logger.log('the cluster decides the rate limits again');
  }

  /** It ends with the node at the latest, whose store then fails with another error. */
  private probeCluster(key: string): void {
    this.isAlone = true;
    this.store.read(entryKeyOf(key)).then(
      () => (this.isAlone = false),
      (error: unknown) => {
        this.isAlone = isUndecided(error);
        if (this.isAlone) inBackground(this.decisions.runtime).after(PROBE_MS, () => this.probeCluster(key));
      },
    );
  }

  private reserveAlone(key: string, rate: Rate, reserve: Reserve): void {
    const shared = this.peekState(key);
    const own = this.local.get(key) ?? UNUSED;
    const state = addPause(own.rate && own.at >= shared.at ? own : shared, shared.pausedUntil);
    const next = reserve({ ...state, line: [] }, this.clock.now(), rate);
    if (next && !this.keepLocal(key, { ...next, pausedUntil: own.pausedUntil }))
      throw new ClusterError('CLUSTER_BUSY', `this node already counts ${LOCAL_KEYS_MAX} rate limits alone`);
  }

  /** Returns false if there is no room. */
  private keepLocal(key: string, state: RateState): boolean {
    const { local } = this;
    if (local.size >= LOCAL_KEYS_MAX && !local.has(key)) {
      const now = this.clock.now();
      for (const [other, kept] of local) if (endOfState(kept) <= now) local.delete(other);
      if (local.size >= LOCAL_KEYS_MAX) return false;
    }
    local.set(key, state);
    return true;
  }

  /** A new node whose clock is fast would block a key for all nodes, so it first learns their clocks. */
  private knowsTime(): boolean {
    return this.clock.isSure(() =>
      this.store.internals.access.provider ? this.cluster.nodes.filter(isUp).length - 1 : 0,
    );
  }

  private awaitTime(): Promise<unknown> {
    return (this.clockWait ??= holdsWithin(
      CLOCK_WAIT_MS,
      () => this.knowsTime(),
      this.store.internals.runtime,
    ).finally(() => (this.clockWait = undefined)));
  }
}

/** True if the cluster may decide again later. */
export function isUndecided(error: unknown): boolean {
  return UNDECIDED.includes(codeOf(error));
}

function entryKeyOf(key: string): string {
  const fits = RATE_PREFIX.length + Buffer.byteLength(key) <= STORE_DEFAULTS.keyBytesMax;
  return RATE_PREFIX + (fits ? key : hash('sha256', key));
}

function isState(value: unknown): value is RateState {
  return (
    isRecord(value) &&
    value['format'] === 1 &&
    [value['at'], value['debtMs'], value['pausedUntil']].every(Number.isFinite)
  );
}
