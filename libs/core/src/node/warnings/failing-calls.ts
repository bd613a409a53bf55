/**
 * Warns when one kind of call keeps failing on a node that is green (N7). The cause then lies with other nodes, such as their disks, but
 * an operator looks first where the errors are.
 */
import type { Runtime } from '../../support/runtime.js';
import { codeOf, messageOf } from '../../support/unknown-value.js';
import type { ClusterWarnings } from './warnings.js';

/** A failover takes less than this, in milliseconds. */
const FAILING_MS = 10_000;
/** A failure is forgotten after this time, in milliseconds. */
const FORGOTTEN_MS = 60_000;
/** Other errors are answers, or have a warning of their own. */
const UNANSWERED: readonly unknown[] = [
  'CLUSTER_CALL_TIMEOUT',
  'CLUSTER_NODE_DOWN',
  'CLUSTER_NOT_LEADER',
  'CLUSTER_NO_LEADER',
  'CLUSTER_QUORUM_UNAVAILABLE',
];

export class FailingCalls {
  /** The first and the last failure since the last success, and when the last failed call began. */
  private streak: { readonly since: number; readonly at: number; readonly beganAt: number } | undefined;

  constructor(
    private readonly kind: string,
    private readonly warnings: ClusterWarnings,
    private readonly runtime: Pick<Runtime, 'mono'>,
  ) {}

  noteSuccess(): void {
    this.streak = undefined;
  }

  /** `beganAt` counts from the second failure on, because calls that have waited for long may all fail together. */
  noteFailure(error: unknown, beganAt = Infinity): void {
    if (!UNANSWERED.includes(codeOf(error))) return;
    const { streak, warnings, kind } = this;
    const at = this.runtime.mono();
    const waitedSince = streak && beganAt < streak.at ? Math.min(streak.beganAt, beganAt) : beganAt;
    const since = streak && at - streak.at < FORGOTTEN_MS ? Math.min(streak.since, waitedSince) : at;
    this.streak = { since, at, beganAt };
    // An outage that this node sees has its own warnings.
    if (
      at - since < FAILING_MS ||
      warnings.list().some(({ code }) => code === 'CLUSTER_NOT_GREEN' || code === 'CLUSTER_ENGINE_FAILED')
    )
      return;
    warnings.raise(
      'CLUSTER_CALLS_FAILING',
      `the ${kind} of this node keep failing. Look at the warnings of the other nodes, and at the network. The last error: ${messageOf(error)}`,
      { about: kind, lastsMs: FORGOTTEN_MS, holds: () => this.streak?.since === since },
    );
  }

  /** For the rejection of a promise. */
  readonly rethrow = (error: unknown): never => {
    this.noteFailure(error);
    throw error;
  };

  watch<Result>(call: Promise<Result>): Promise<Result> {
    const beganAt = this.runtime.mono();
    return call.then(
      (result) => {
        this.noteSuccess();
        return result;
      },
      (error: unknown) => {
        this.noteFailure(error, beganAt);
        throw error;
      },
    );
  }
}
