/**
 * Drives a state machine: steps each input, applies the effects in order, and ticks when a
 * deadline is due (T2).
 *
 * An input is stepped at once, even while earlier effects are being applied. So a listener that writes during
 * a change event can read its own write. The new effects are applied after the earlier ones. A flush at the
 * end of the turn sends all writes of the turn in one message.
 */
import type { Instant, StoreEffect, StoreInput } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from './runtime.js';
import { asError } from './unknown-value.js';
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

/** The driver without its timer, for an owner that has further deadlines or must not keep the process running. */
export class Stepper<Input, Effect> {
  private readonly waiting: Effect[] = [];
  protected carrying = false;
  isOver = false;

  constructor(
    private readonly machine: { step(input: Input, now: Instant): readonly Effect[] },
    private readonly owner: MachineDriverOwner<Effect>,
    private readonly clock: Pick<Runtime, 'clocks'>,
  ) {}

  feed(input: Input): void {
    if (this.isOver) return;
    try {
      const effects = this.machine.step(input, this.clock.clocks());
      if (this.carrying) return void this.waiting.push(...effects);
      this.carrying = true;
      for (const effect of effects) if (!this.isOver) this.owner.carryOut(effect);
      for (let next = this.waiting.shift(); next !== undefined; next = this.waiting.shift())
        this.owner.carryOut(next);
      this.carrying = false;
    } catch (cause) {
      if (this.isOver) return;
      this.end();
      this.owner.failed(asError(cause));
    }
  }

  /** Stops the machine and drops pending effects. */
  end(): void {
    this.isOver = true;
    this.waiting.length = 0;
  }
}

export class MachineDriver<Input, Effect> extends Stepper<Input | Turn, Effect> {
  private readonly timer: DeadlineTimer;
  private soon: Cancel | undefined;
  private flushAtEnd = false;

  constructor(
    private readonly timed: Driven<Input, Effect>,
    owner: MachineDriverOwner<Effect>,
    private readonly runtime: Runtime,
  ) {
    super(timed, owner, runtime);
    this.timer = new DeadlineTimer(() => this.tick(), runtime);
  }

  /** Overdue work runs in small steps between socket reads. Other work runs at its deadline. */
  override feed(input: Input | Turn): void {
    super.feed(input);
    if (this.isOver || this.carrying || this.flushAtEnd) return;
    const deadline = this.timed.nextDeadline();
    if (deadline === -Infinity) {
      this.flushAtEnd = true;
      this.runtime.turnEnd(this.flush);
    } else if (deadline === Infinity) return;
    else if (deadline <= this.runtime.mono()) this.soon ??= this.runtime.soon(this.tick);
    else this.timer.set(deadline);
  }

  override end(): void {
    super.end();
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
}
