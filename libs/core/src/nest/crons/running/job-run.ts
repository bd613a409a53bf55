/** One call of a job's method: its signal, its timeout, and what its end means. The first cause of an abort decides. */
import { ClusterError, type MethodCall, type RunResult } from '@nest-cluster/protocol';
import { TIMER_MAX_MS, type Runtime } from '../../../ports/runtime.js';
import { LeasedWork } from '../../lease-signal.js';
import { settlesWithin } from '../../with-timeout.js';
import { inCleanContext } from '../../../ports/clean-context.js';

export interface RunOutcome {
  readonly result: RunResult;
  readonly error?: unknown;
}

/** Time for a method to end after its timeout, in milliseconds. Then the job goes on without it. */
const GRACE_MS = 1_000;

export class JobRun {
  /** False once the method has ended without an abort, or has cancelled its own schedule. Its later calls are like any other. */
  ownsSchedule = true;
  /** Ends the watch over the right to this run. Called when the run is aborted, and when it has ended. */
  stopWatch: (() => void) | undefined;
  isCancelled = false;
  traceId: string | null = null;
  private calledAt: number | undefined;
  private readonly controller = new AbortController();
  private aborted: RunOutcome | undefined;
  private isAbandoned = false;
  private rejectWait: ((error: unknown) => void) | undefined;

  constructor(private readonly runtime: Runtime) {}

  get isAborted(): boolean {
    return this.aborted !== undefined;
  }

  /** Undefined if the method was not called. */
  measureCall(): MethodCall | undefined {
    const { calledAt, traceId, isCancelled } = this;
    if (calledAt === undefined) return undefined;
    return { durationMs: Math.round(this.runtime.mono() - calledAt), traceId, isCancelled };
  }

  abort(result: 'moved' | 'interrupted' | 'failed', error: unknown): void {
    if (this.aborted !== undefined) return;
    this.aborted = { result, error };
    inCleanContext(() => this.controller.abort(error));
    this.rejectWait?.(error);
    this.stopWatch?.();
  }

  /** Settles like `before`, or rejects when the run is aborted. A listener on the signal would cost several times as much. */
  unlessAborted(before: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.rejectWait = reject;
      before.then(resolve, reject);
    });
  }

  /** The providers of the application are destroyed now. A method that catches their errors must not count as completed. */
  abandon(): void {
    this.isAbandoned = true;
  }

  /** Never rejects. `review` aborts the run if this node has lost the right to it. */
  async perform(
    method: (work: LeasedWork) => unknown,
    token: number,
    timeoutMs: number,
    review: () => void,
  ): Promise<RunOutcome> {
    const call = async (): Promise<RunOutcome> => {
      try {
        await method(new LeasedWork(token, this.controller, review));
        return { result: this.isAbandoned ? 'moved' : 'done' };
      } catch (error) {
        review();
        return this.aborted ?? { result: 'failed', error };
      } finally {
        this.ownsSchedule &&= this.aborted !== undefined;
      }
    };
    this.calledAt = this.runtime.mono();
    const outcome = call();
    if (timeoutMs > TIMER_MAX_MS || (await settlesWithin(timeoutMs, outcome, this.runtime))) return outcome;
    const error = new ClusterError(
      'CLUSTER_CALL_TIMEOUT',
      `the run did not end within ${timeoutMs} ms (timeoutMs)`,
    );
    this.abort('failed', error);
    await settlesWithin(GRACE_MS, outcome, this.runtime);
    return this.aborted ?? { result: 'failed', error };
  }
}
