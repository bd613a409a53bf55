/**
 * Checkers observe a run from outside. They see the events of processes and the true state of the world, but
 * never the state of a machine.
 */
import type { NodeEvent } from '@nest-cluster/protocol';
import type { Process } from './process.js';

/** Time for which a fault may have consequences, in milliseconds. */
export const AFTERMATH_MS = 15_000;

/** How a process ended. */
export type Ending = 'crashed' | 'hostLost' | 'left' | 'replaced';

export interface Checker {
  started?(process: Process): void;
  /** Called before the end counts as a disturbance. */
  ended?(process: Process, how: Ending): void;
  event?(process: Process, event: NodeEvent): void;
  /** From now on this process may report that it leads. */
  mayLead?(process: Process): void;
  /** The application was asked to step down. */
  askedToStepDown?(process: Process): void;
  /** A fault began or ended. */
  disturbed?(): void;
  /** All faults have ended. Time limits for recovery start now. */
  healed?(): void;
}

/** A broken rule. */
export interface Violation {
  /** The id of the rule, as `docs/internals/rules.md` has it. */
  readonly rule: string;
  /** Description of the violation. */
  readonly what: string;
  /** True time in milliseconds. */
  readonly at: number;
}

/** Forwards all observations to all checkers. */
export class Checkers implements Required<Checker> {
  readonly all: Checker[] = [];

  started(process: Process): void {
    for (const checker of this.all) checker.started?.(process);
  }

  ended(process: Process, how: Ending): void {
    for (const checker of this.all) checker.ended?.(process, how);
  }

  event(process: Process, event: NodeEvent): void {
    for (const checker of this.all) checker.event?.(process, event);
  }

  mayLead(process: Process): void {
    for (const checker of this.all) checker.mayLead?.(process);
  }

  askedToStepDown(process: Process): void {
    for (const checker of this.all) checker.askedToStepDown?.(process);
  }

  disturbed(): void {
    for (const checker of this.all) checker.disturbed?.();
  }

  healed(): void {
    for (const checker of this.all) checker.healed?.();
  }
}
