/**
 * Wraps a machine for its driver. Reports all inputs and effects, and detects a deadline that stays in the
 * past (T3).
 */
import type { DrivenMachine } from '@nest-cluster/core/internal';
import type { NodeEffect, NodeInput, Instant, Message } from '@nest-cluster/protocol';

const STALLED_TICKS = 1_000;

export interface MachineListener {
  /** Receives all communication between machines, for a trace. */
  readonly note: ((what: string, peer: string, message?: Message) => void) | undefined;
  /** The machine repeatedly requests a tick without an effect. */
  stalled(): void;
}

type Watched = Pick<DrivenMachine, 'step' | 'nextDeadline'>;

export class WatchedMachine implements Watched {
  private ticksInVain = 0;

  constructor(
    private readonly machine: Watched,
    private readonly listener: MachineListener,
  ) {}

  step(input: NodeInput, now: Instant): NodeEffect[] {
    const { note } = this.listener;
    if (note !== undefined) noteInput(note, input);
    const effects = this.machine.step(input, now);
    if (note !== undefined) for (const effect of effects) noteEffect(note, effect);
    if (input.type === 'tick') this.count(now);
    return effects;
  }

  nextDeadline(): number {
    return this.machine.nextDeadline();
  }

  private count(now: Instant): void {
    this.ticksInVain = this.machine.nextDeadline() <= now.mono ? this.ticksInVain + 1 : 0;
    if (this.ticksInVain > STALLED_TICKS) this.listener.stalled();
  }
}

type Note = NonNullable<MachineListener['note']>;

function noteInput(note: Note, input: NodeInput): void {
  switch (input.type) {
    case 'linkOpened':
      return note('linked', input.peer.incarnation);
    case 'linkClosed':
      return note('unlinked', input.incarnation);
    case 'dialFailed':
      return note(input.refused ? 'refused by' : 'no answer from', input.address);
    case 'message':
      return note('got', input.from, input.message);
    default:
  }
}

function noteEffect(note: Note, effect: NodeEffect): void {
  switch (effect.type) {
    case 'send':
      return note('sends', effect.to, effect.message);
    case 'dial':
      return note('dials', effect.address);
    case 'redial':
      return note('dials again', effect.address);
    case 'closeLink':
      return note('closes the link to', effect.incarnation);
    default:
  }
}
