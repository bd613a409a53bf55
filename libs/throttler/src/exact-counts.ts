/** Counts that the leader decides, with conditional writes. A write starts from the copy of this node, so it takes one round trip if that is current. */
import { ClusterError, type ClusterStore } from '@nest-cluster/core';
import { runtimeOf, within } from '@nest-cluster/core/internal';
import { countIn, decide, type Answer, type Count, type Limits } from './count.js';

/** Maximum time that a request waits for the leader or the engine, in milliseconds. */
export const WAIT_MS = 1_000;
const SILENT = `the leader has not answered within ${WAIT_MS} ms`;

/** The leader or the engine has not answered in time, but it may still count the request. */
export class LateCountError extends ClusterError {
  constructor(
    readonly written: Promise<unknown>,
    message = SILENT,
  ) {
    super('CLUSTER_CALL_TIMEOUT', message);
  }
}

export class ExactCounts {
  /** Requests that the leader has not answered, also those that no longer wait. */
  private waiting = 0;
  /** The leader has not answered in time. Until it does, one request at a time waits for it, and the others fail at once. */
  private isSilent = false;

  constructor(private readonly store: ClusterStore) {}

  /** `more` are the client's counts under other keys. */
  count(key: string, limits: Limits, more: readonly Count[]): Answer | Promise<Answer> {
    // The copy of this node may be outdated, but a block that it shows is real. So floods cost no messages.
    const known = decide(countIn(this.store.peek(key)), more, limits, runtimeOf(this.store).wall());
    // No count lasts longer.
    const ttl = Math.max(limits.ttl, limits.blockDuration);
    if (known.next === undefined || ttl <= 0) return known.answer;
    if (this.isSilent && this.waiting > 0) throw new ClusterError('CLUSTER_CALL_TIMEOUT', SILENT);
    const written = this.write(key, limits, ttl, more);
    const late = (): Error => {
      this.isSilent = true;
      return new LateCountError(written);
    };
    return within(WAIT_MS, written, late, runtimeOf(this.store));
  }

  private async write(key: string, limits: Limits, ttl: number, more: readonly Count[]): Promise<Answer> {
    let { answer } = decide(undefined, [], limits, runtimeOf(this.store).wall());
    const change = (text: unknown): string | undefined => {
      const decision = decide(
        countIn(text as string | undefined),
        more,
        limits,
        runtimeOf(this.store).wall(),
      );
      answer = decision.answer;
      return decision.next && JSON.stringify(decision.next);
    };
    this.waiting++;
    try {
      await this.store.internals.changeEntry(key, change, () => ttl);
      this.isSilent = false;
      return answer;
    } finally {
      this.waiting--;
    }
  }
}
