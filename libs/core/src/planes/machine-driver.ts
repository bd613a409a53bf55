/**
 * Drives a state machine of the data plane: steps each input, applies the effects in order, and ticks when a
 * deadline is due (T2).
 *
 * An input is stepped at once, even while earlier effects are being applied. So a listener that writes during
 * a change event can read its own write. The new effects are applied after the earlier ones. A flush at the
 * end of the turn sends all writes of the turn in one message.
 */
import type { Instant, StoreEffect, StoreInput } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../ports/runtime.js';
import { asError } from '../ports/unknown-value.js';
import { DeadlineTimer } from './deadline-timer.js';

type Turn = { readonly type: 'flush' } | { readonly type: 'tick' };

/** The parts of a state machine that its driver uses. */
export interface Driven<Input, Effect> {
  step(input: Input | Turn, now: Instant): Effect[];
  /** `-Infinity`: messages are queued, and need a `flush` at the end of the turn. */
  nextDeadline(): number;
}

export type DrivenReplica = Driven<StoreInput, StoreEffect>;

export interface MachineDriverOwner<Effect> {
  carryOut(effect: Effect): void;
  /** The machine broke an invariant. It is not stepped again. */
  failed(error: Error): void;
}

export class MachineDriver<Input, Effect> {
  private readonly timer: DeadlineTimer;
  private readonly waiting: Effect[] = [];
  private soon: Cancel | undefined;
  private flushAtEnd = false;
  private carrying = false;
  private isOver = false;

  constructor(
    private readonly machine: Driven<Input, Effect>,
    private readonly owner: MachineDriverOwner<Effect>,
    private readonly runtime: Runtime,
  ) {
    this.timer = new DeadlineTimer(() => this.tick(), runtime);
  }

  feed(input: Input | Turn): void {
    if (this.isOver) return;
    let effects: Effect[];
    try {
      effects = this.machine.step(input, this.runtime.clocks());
    } catch (cause) {
      return this.fail(cause);
    }
    if (this.carrying) {
      this.waiting.push(...effects);
      return;
    }
    this.carryOut(effects);
    if (!this.flushAtEnd) this.schedule();
  }

  /** Stops the machine and drops pending effects. */
  end(): void {
    this.isOver = true;
    this.waiting.length = 0;
    this.timer.clear();
    this.soon?.();
  }

  private readonly flush = (): void => {
    this.flushAtEnd = false;
    this.feed({ type: 'flush' });
  };

  private readonly tick = (): void => {
    this.soon = undefined;
    this.feed({ type: 'tick' });
  };

  private carryOut(effects: readonly Effect[]): void {
    this.carrying = true;
    try {
      for (const effect of effects) if (!this.isOver) this.owner.carryOut(effect);
      for (let next = this.waiting.shift(); next !== undefined; next = this.waiting.shift())
        this.owner.carryOut(next);
    } catch (cause) {
      this.fail(cause);
    } finally {
      this.carrying = false;
    }
  }

  /** Overdue work runs in small steps between socket reads. Other work runs at its deadline. */
  private schedule(): void {
    if (this.isOver) return;
    const deadline = this.machine.nextDeadline();
    if (deadline === -Infinity) {
      this.flushAtEnd = true;
      this.runtime.turnEnd(this.flush);
    } else if (deadline <= this.runtime.mono()) this.soon ??= this.runtime.soon(this.tick);
    else this.timer.set(deadline);
  }

  private fail(cause: unknown): void {
    if (this.isOver) return;
    this.end();
    this.owner.failed(asError(cause));
  }
}
