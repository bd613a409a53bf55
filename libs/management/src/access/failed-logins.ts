/**
 * Counts calls without the correct token, and logs them: the first one at once, later ones once a minute in
 * one line.
 */
import { Inject, Injectable, type OnModuleDestroy } from '@nestjs/common';
import { NODE_RUNTIME, RUNTIME, type Cancel, type Runtime, TextLogger } from '@nest-cluster/core/internal';

/** Minimum time between two lines, in milliseconds. */
const QUIET_MS = 60_000;

export type FailedLogin = 'wrong' | 'missing';

@Injectable()
export class FailedLogins implements OnModuleDestroy {
  private readonly logger = new TextLogger('ClusterManagement');
  /** Numbers since the last line. */
  private counts: Record<FailedLogin, number> = { wrong: 0, missing: 0 };
  private total = 0;
  private latest = 'nowhere';
  private quiet: Cancel | undefined;

  constructor(@Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME) {}

  /** @param from address of the other end of the connection */
  note(login: FailedLogin, from: string | undefined): void {
    this.counts[login]++;
    this.total++;
    this.latest = from ?? 'a closed connection';
    if (this.quiet === undefined) this.log();
  }

  onModuleDestroy(): void {
    this.quiet?.();
  }

  private log(): void {
    const { wrong, missing } = this.counts;
    this.quiet = undefined;
    if (wrong + missing === 0) return;
    this.counts = { wrong: 0, missing: 0 };
    this.logger.warn(
      `refused calls: ${wrong} with a wrong token, ${missing} without a token, the latest from ${this.latest}; ` +
        `${this.total} since the start`,
    );
    this.quiet = this.runtime.background(QUIET_MS, () => this.log());
  }
}
