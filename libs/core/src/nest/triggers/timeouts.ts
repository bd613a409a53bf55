/** A leader-only `@Timeout()` runs once its process leads, unless some node has run it since that process started (L15). */
import { Inject, Injectable } from '@nestjs/common';
import { EphemeralEntries, type EphemeralSpace } from '../../planes/index.js';
import type { Runtime } from '../../ports/runtime.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import { runTick } from '../leadership/current-work.js';
import { mayWork } from '../leadership/leader-only.rules.js';
import type { Leadership } from '../leadership/leadership.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_EVENTS, RUNTIME } from '../tokens.js';

@Injectable()
export class Timeouts {
  private readonly space: EphemeralSpace;
  private readonly startedAt: number;
  /** When each timeout last ran on another node, by the clock of the cluster. */
  private readonly ranAt = new Map<string, number>();
  private readonly due = new Set<() => void>();

  constructor(
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(OWN_EVENTS) events: ClusterEvents,
  ) {
    this.startedAt = runtime.mono();
    this.space = entries.space('timeouts', {
      written: ({ key, value }) =>
        void this.ranAt.set(key, Math.max(Number(value.peek()), this.ranAt.get(key) ?? 0)),
      deleted: () => undefined,
    });
    const review = (): void => this.due.forEach((run) => run());
    node.register('timeouts', { opened: review });
    for (const type of ['leadershipAcquired', 'electionAcquired'] as const)
      events.subscribe(type, review, 'the timeouts of Nest');
  }

  /** Settles like the call, if this node comes to make it. */
  runOnce(name: string, election: Leadership, call: () => unknown): Promise<unknown> {
    return new Promise((resolve) => {
      const run = (): void => {
        if (!this.node.isOpen || !mayWork(election)) return;
        this.due.delete(run);
        const now = this.clock.now();
        if ((this.ranAt.get(name) ?? 0) >= now - Math.ceil(this.runtime.mono() - this.startedAt))
          return resolve(undefined);
        void attempt('announce the run of a timeout', () => this.space.write(name, now));
        const hasRunAgain = (): boolean => (this.ranAt.get(name) ?? 0) > now;
        resolve((async () => runTick(hasRunAgain, call))());
      };
      this.due.add(run);
      run();
    });
  }
}
