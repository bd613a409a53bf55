/**
 * Runs one strategy with timeouts: starts, asks and stops it. A failed start is retried before the next
 * question. A start that hangs is awaited, not repeated (D3).
 */
import type { ClusterStrategy, StrategyContext } from '../../backend/cluster-strategy.js';
import { within } from '../../support/with-timeout.js';
import type { Runtime } from '../../support/runtime.js';
import { withoutNewTrace } from '../../host/untraced.js';

export class StrategyRunner {
  private starting: Promise<void> | undefined;
  private question: AbortController | undefined;
  private isStopped = false;

  constructor(
    private readonly strategy: ClusterStrategy,
    private readonly context: StrategyContext,
    private readonly timeoutMs: number,
    private readonly runtime: Runtime,
  ) {}

  /** The answer of the strategy, not validated. */
  async ask(): Promise<unknown> {
    const question = new AbortController();
    this.question = question;
    const stopped = new Promise<never>((_, reject) => {
      question.signal.addEventListener('abort', () => reject(new Error('the strategy was stopped')));
    });
    const answer = Promise.race([this.startAndDiscover(question.signal), stopped]);
    try {
      return await within(this.timeoutMs, answer, () => this.silent(), this.runtime);
    } finally {
      question.abort();
    }
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    this.question?.abort();
    if (this.starting === undefined) return;
    const stopped = this.starting.then(async () => this.strategy.stop?.());
    await within(this.timeoutMs, stopped, () => this.silent(), this.runtime);
  }

  private async startAndDiscover(signal: AbortSignal): Promise<unknown> {
    this.starting ??= (async () => this.strategy.start?.(this.context))();
    try {
      await this.starting;
    } catch (error) {
      this.starting = undefined;
      throw error;
    }
    return this.isStopped ? [] : withoutNewTrace(() => this.strategy.discover(signal));
  }

  private silent(): Error {
    return new Error(`no answer within ${this.timeoutMs} ms`);
  }
}
