/** A leader-only `@Timeout()` runs once its process leads, unless some node has run it since that process started (L15). */
import { Inject, Injectable } from '@nestjs/common';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { runTick } from '../leadership/current-work.js';
import { mayWork } from '../leadership/leader-only.rules.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_EVENTS, OWN_LEADERSHIP } from '../node/tokens.js';
import { StartRuns } from './start-runs.js';

@Injectable()
export class Timeouts {
  private readonly due = new Set<() => void>();

  constructor(
    @Inject(StartRuns) private readonly runs: StartRuns,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(OWN_EVENTS) events: EventDispatcher,
    @Inject(OWN_LEADERSHIP) leadership: Pick<MainLeadership, 'deputyEvents'>,
  ) {
    const review = (): void => this.due.forEach((run) => run());
    leadership.deputyEvents.subscribe(review);
    node.register('timeouts', { opened: review });
    for (const type of ['leadershipAcquired', 'electionAcquired'] as const)
      events.subscribe(type, review, 'the timeouts of Nest');
  }

  /** Settles like the call, if this node comes to make it. */
  runOnce(name: string, election: NodeLeadership, call: () => unknown): Promise<unknown> {
    return new Promise((resolve) => {
      const run = (): void => {
        if (!this.node.isOpen || !mayWork(election)) return;
        this.due.delete(run);
        const at = this.runs.admitRun(name);
        if (at === undefined) return resolve(undefined);
        const hasRunAgain = (): boolean => this.runs.hasRunAfter(name, at);
        resolve((async () => runTick(hasRunAgain, call))());
      };
      this.due.add(run);
      run();
    });
  }
}
