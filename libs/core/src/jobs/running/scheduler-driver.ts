/** Steps the scheduler of one method with the clocks of this node, and keeps its timer. */
import type { Instant, SchedulerEffect, SchedulerInput, SchedulerMachine } from '@nest-cluster/protocol';
import type { Cancel } from '../../support/runtime.js';
import type { JobParts } from './job-parts.js';

interface DrivenJob {
  takesRuns(): boolean;
  awake(mono: number): void;
  carryOut(effect: SchedulerEffect): void;
  stepped(now: Instant): void;
}

export class SchedulerDriver {
  private timer: { readonly at: number; readonly cancel: Cancel } | undefined;
  private isFilling = false;
  private readonly awaitingIdle: (() => void)[] = [];

  constructor(
    private readonly machine: SchedulerMachine,
    private readonly parts: Pick<JobParts, 'runtime' | 'clock'>,
    private readonly job: DrivenJob,
  ) {}

  step(input: SchedulerInput): void {
    const clocks = this.parts.runtime.clocks();
    this.job.awake(clocks.mono);
    const now = { mono: clocks.mono, wall: this.parts.clock.now(clocks) };
    for (const effect of this.machine.step(input, now)) this.job.carryOut(effect);
    this.armTimer();
    this.job.stepped(now);
  }

  /** Fills free slots at the end of this pass of the event loop, so that the claims reach the index in one request with the results. */
  fillSlots(): void {
    if (this.isFilling || this.timer?.at !== 0) return;
    this.isFilling = true;
    this.parts.runtime.turnEnd(() => {
      this.isFilling = false;
      this.timer?.cancel();
      this.timer = undefined;
      this.step({ type: 'tick' });
    });
  }

  async awaitIdle(): Promise<void> {
    if (!this.machine.isIdle) await new Promise<void>((resolve) => this.awaitingIdle.push(resolve));
  }

  private armTimer(): void {
    const { machine, timer } = this;
    const { runtime } = this.parts;
    if (machine.isIdle) for (const resolve of this.awaitingIdle.splice(0)) resolve();
    const at = machine.isIdle && !this.job.takesRuns() ? Infinity : machine.nextDeadline();
    if (timer !== undefined && timer.at <= at && at < Infinity) return;
    timer?.cancel();
    this.timer = undefined;
    if (at === Infinity) return;
    const cancel = runtime.background(Math.max(0, Math.ceil(at - runtime.mono())), () => {
      this.timer = undefined;
      this.step({ type: 'tick' });
    });
    this.timer = { at, cancel };
  }
}
