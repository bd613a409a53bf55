/**
 * The application's main thread. It may be blocked while the protocol continues, and runs leader work that
 * takes time to end. The lease of a term may be released only after that (L4, L8).
 */
import type { Lease, NodeInput, Random } from '@nest-cluster/protocol';
import type { Scheduler, Job } from './scheduler.js';
import type { Host } from './host.js';
import { Thread } from './thread.js';

const BEAT_MS = 100;

/** What the thread needs from its process. */
interface Process {
  readonly host: Host;
  readonly halted: boolean;
  readonly ended: unknown;
  readonly leaving: boolean;
  readonly granted: { readonly lease: Lease; readonly trueUntil: number };
  handle(input: NodeInput): void;
}

export class MainThread {
  readonly thread: Thread;
  /** Token of the term whose work has not ended. */
  working: number | undefined;
  /** The last lease of that term. */
  workGrant: Process['granted'] | undefined;
  blocked = false;

  constructor(
    private readonly process: Process,
    private readonly scheduler: Scheduler,
    private readonly random: Random,
    private readonly workMsMax: () => number,
  ) {
    this.thread = new Thread(process.host, scheduler, random, () => this.blocked || process.halted);
  }

  /** Blocks the thread for `ms` milliseconds. The protocol's thread observes a growing lag. */
  block(ms: number): void {
    if (this.blocked || this.process.ended) return;
    this.blocked = true;
    const since = this.process.host.mono();
    const end = this.scheduler.now + ms;
    const beat = (): void => {
      if (this.process.ended || !this.blocked) return;
      if (this.scheduler.now >= end) return this.unblock();
      this.process.handle({ type: 'mainThread', lagMs: this.process.host.mono() - since });
      this.scheduler.in(BEAT_MS, beat);
    };
    this.scheduler.in(BEAT_MS, beat);
  }

  /** Runs the job when the main thread is free. */
  run(job: Job): void {
    this.thread.deliver(job);
  }

  /** A node that shuts down begins no work. It gives up a new term at once, as `ClusterLeadership` does. */
  beginWork(token: number): void {
    if (this.process.leaving && this.working !== token) return this.run(() => this.giveUp(token));
    this.working = token;
    this.workGrant = this.process.granted;
  }

  /** Aborts the work of this term, which ends after some time. */
  endWork(token: number): void {
    const long = this.random() < 0.2;
    this.scheduler.in(this.random() * (long ? this.workMsMax() : 20), () =>
      this.run(() => {
        if (this.working === token) this.working = undefined;
        this.process.handle({ type: 'workEnded', token });
      }),
    );
  }

  unblock(): void {
    if (!this.blocked) return;
    this.blocked = false;
    this.process.handle({ type: 'mainThread', lagMs: 0 });
    this.thread.resume();
  }

  end(): void {
    this.thread.end();
  }

  private giveUp(token: number): void {
    if (this.process.granted.lease.token !== token) return;
    this.process.handle({ type: 'stepDown' });
    this.process.handle({ type: 'workEnded', token });
  }
}
