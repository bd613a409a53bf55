/**
 * State of the application's shutdown, for everything that waits (N6). The shutdown begins in
 * `onModuleDestroy`, which Nest may call during the start, and ends in `onApplicationShutdown`.
 */
import { ClusterError } from '@nest-cluster/protocol';

export class Shutdown {
  private readonly controller = new AbortController();
  private readonly begun: Promise<never>;
  private readonly finished = Promise.withResolvers<string | undefined>();

  constructor() {
    const { signal } = this.controller;
    this.begun = new Promise((_, reject) => {
      signal.addEventListener('abort', () => reject(stopped()), { once: true });
    });
    // A rejection without a waiting call is not an error.
    this.begun.catch(() => undefined);
  }

  get hasBegun(): boolean {
    return this.controller.signal.aborted;
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  begin(): void {
    this.controller.abort();
  }

  /** `processSignal` is set when a signal is about to end the process. */
  end(processSignal?: string): void {
    this.finished.resolve(processSignal);
  }

  /** Throws `CLUSTER_STOPPED` once the shutdown has begun. */
  check(): void {
    if (this.hasBegun) throw stopped();
  }

  /**
   * Settles like `work`, or rejects with `CLUSTER_STOPPED` as soon as the shutdown begins. Does not cancel
   * the work.
   */
  async orStop<Result>(work: Promise<Result>): Promise<Result> {
    const result = await Promise.race([this.begun, work]);
    this.check();
    return result;
  }

  /**
   * Ends an interrupted start. Rejects after everything is closed, so the application does not start serving.
   * Never settles when a signal ends the process, because a rejection would crash it first.
   */
  async cutShort(): Promise<never> {
    const processSignal = await this.finished.promise;
    if (processSignal !== undefined) await new Promise<never>(() => undefined);
    throw stopped();
  }
}

function stopped(): ClusterError {
  return new ClusterError('CLUSTER_STOPPED', 'the application was closed before it had started');
}
