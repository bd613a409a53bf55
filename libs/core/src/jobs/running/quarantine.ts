/**
 * Where a node keeps a run that may have crashed or blocked its earlier nodes (C15, C18). All jobs and handlers share it, so a further
 * crash or block counts against only one such run.
 */
import { SHORT_PATIENCE_MS } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../../support/runtime.js';
import { methodKeyOf } from '../storing/keys-and-encoding.js';
import { LoopWatch } from './loop-watch.js';

/** A claim that cannot be written leaves at once, so the next one waits for this many milliseconds. */
const REST_MS = 50;
/** Within so many milliseconds after a run has left, the next one of its handler has asked to enter. */
const NEXT_MS = 1_000;

export class Quarantine {
  readonly loop: LoopWatch;
  /** The runs in quarantine. A run that has waited too long joins the others, unless one of them is on its last attempt (`isAtStake`). */
  private readonly holders = new Map<string, { readonly until: number; readonly isAtStake: boolean }>();
  /** The last run that has entered, unless it has joined others. */
  private lone: string | undefined;
  private loneSince = -Infinity;
  /** The methods with runs that are repeated after a block, and the monotonic times between which their backlog waits for those. */
  private readonly holds = new Map<string, { readonly since: number; until: number }>();
  private waking: Cancel | undefined;

  constructor(
    private readonly runtime: Pick<Runtime, 'mono' | 'background'>,
    private readonly freed: () => void,
  ) {
    this.loop = new LoopWatch(runtime);
  }

  /** Runs that only wait have not caused a block, so they stay in single file only while blocks and new runs follow. */
  private get isComputing(): boolean {
    return Math.max(this.loop.measureCalm(), this.runtime.mono() - this.loneSince) < SHORT_PATIENCE_MS;
  }

  /**
   * Whether this record is in quarantine now. It is alone for at most `ms`, because its run may hang. `patienceMs` is what is left of its
   * wait, and infinite for a run that must be alone.
   */
  enter(key: string, ms: number, patienceMs: number, wasBlocked: boolean): boolean {
    const now = this.runtime.mono();
    if (wasBlocked) this.holdBacklog(key);
    const others = [...this.holders.values()].filter(({ until }) => until > now);
    const isPatient = patienceMs > 0 || (wasBlocked && this.isComputing);
    if (others.some(({ isAtStake }) => isAtStake || isPatient)) return false;
    this.holders.set(key, { until: now + ms, isAtStake: patienceMs === Infinity });
    this.lone = others.length === 0 ? key : undefined;
    if (others.length === 0) this.loneSince = now;
    return true;
  }

  isAlone(key: string): boolean {
    return this.holders.has(key) && (this.lone === key || this.holders.size === 1);
  }

  /** New runs of the same handler would block the node again, beside the run that should be alone. */
  holdBacklog(key: string): void {
    const now = this.runtime.mono();
    const hold = this.holds.get(methodKeyOf(key));
    const since = hold && hold.until > now ? hold.since : now;
    this.holds.set(methodKeyOf(key), { since, until: now + SHORT_PATIENCE_MS });
  }

  holdsBacklog(method: string): boolean {
    const hold = this.holds.get(method);
    if (hold === undefined) return false;
    const now = this.runtime.mono();
    return now < hold.until && (now < hold.since + SHORT_PATIENCE_MS || this.isComputing);
  }

  leave(key: string): void {
    if (!this.holders.delete(key)) return;
    const hold = this.holds.get(methodKeyOf(key));
    if (hold) hold.until = Math.min(hold.until, this.runtime.mono() + NEXT_MS);
    this.waking?.();
    this.waking = this.runtime.background(REST_MS, this.freed);
  }
}
