/** The runs that one process makes once after its start. One of them serves all replicas that had started by its time (L14, L15). */
import { Inject, Injectable } from '@nestjs/common';
import { EphemeralEntries, type EphemeralSpace } from '../channels/ephemeral/ephemeral-entries.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { attempt } from '../node/attempt.js';
import { RUNTIME } from '../node/tokens.js';

/** A further application of a process, as in a test, has a start of its own. */
let isFirstApplication = true;

@Injectable()
export class StartRuns {
  private readonly space: EphemeralSpace;
  private readonly startedAt: number;
  /** When each last ran on any node, by the clock of the cluster. */
  private readonly ranAt = new Map<string, number>();

  constructor(
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
  ) {
    // Processes that start together need different times to load their modules.
    const loadedMs = isFirstApplication && runtime.mono === NODE_RUNTIME.mono ? process.uptime() * 1_000 : 0;
    isFirstApplication = false;
    this.startedAt = runtime.mono() - loadedMs;
    this.space = entries.space('timeouts', {
      written: ({ key, value }) =>
        void this.ranAt.set(key, Math.max(Number(value.peek()), this.ranAt.get(key) ?? 0)),
      deleted: () => undefined,
    });
  }

  /** The milliseconds since this process started. */
  get ageMs(): number {
    return Math.ceil(this.runtime.mono() - this.startedAt);
  }

  /** Returns the time of a run that may begin now, or undefined if one has begun within the last `ageMs`. */
  admitRun(name: string, ageMs = this.ageMs): number | undefined {
    const now = this.clock.now();
    if (this.hasRunAfter(name, now - ageMs - 1)) return undefined;
    this.ranAt.set(name, now);
    void attempt('announce a run for its start', () => this.space.write(name, now));
    return now;
  }

  hasRunAfter(name: string, at: number): boolean {
    return (this.ranAt.get(name) ?? 0) > at;
  }
}
