/** Counts the events that one listener never gets, and reports each cause in one line (L11). */
import { TextLogger } from '../telemetry/text-logger.js';

const CAUSES = {
  overflow: 'because it was too slow; it gets the latest change of each key that still exists',
  renamed:
    'because the leader has that method under another name; let the listener catch up before you rename it',
  gone: 'because their keys are gone, and the node that has handed them over has not sent the values',
  alone:
    'because no other node has that method, unless its next start finds them as entries of the store; start the next node before you stop the last one, or raise shutdownTimeoutMs',
  unanswered: 'because no other node has taken them in time; raise shutdownTimeoutMs',
} as const;

export type LossCause = keyof typeof CAUSES;

export class BacklogLosses {
  private readonly counts = new Map<LossCause, number>();

  constructor(private readonly label: string) {}

  has(cause: LossCause): boolean {
    return this.counts.has(cause);
  }

  add(cause: LossCause, count: number): void {
    if (count > 0) this.counts.set(cause, (this.counts.get(cause) ?? 0) + count);
  }

  forget(cause: LossCause): void {
    this.counts.delete(cause);
  }

  /** `except` goes on counting. */
  report(except?: LossCause): void {
    for (const [cause, count] of this.counts) {
      if (cause === except) continue;
      this.counts.delete(cause);
      new TextLogger('ClusterEvents').warn(
        `${this.label} loses ${count} unfinished events, ${CAUSES[cause]}`,
      );
    }
  }
}
