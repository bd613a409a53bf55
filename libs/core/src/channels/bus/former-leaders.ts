/**
 * Ends the requests to a leader that another node has replaced, unless it still answers (B2). An engine may report a dead node much
 * later than its lease ends.
 */
import type { Incarnation, NodeInfo } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { codeOf } from '../../support/unknown-value.js';
import { LEAVING_TOPIC } from './own-topics.js';
import type { Ask, PendingRequests } from './pending-requests.js';

const ANSWER_MS = 1_000;

/** The parts of `MessageBus` that this class uses. */
interface AskingBus {
  request(ask: Ask, body: undefined, route: { readonly by: 'name' }): Promise<unknown>;
  isLeaving(node: NodeInfo): boolean;
}

export class FormerLeaders {
  private readonly asked = new Set<Incarnation>();
  private isDue = false;

  constructor(
    private readonly bus: AskingBus,
    private readonly requests: PendingRequests,
    private readonly runtime: Runtime,
    private readonly readDelayMs: () => number,
  ) {}

  /** Many elections may change at once, so they share one look at the requests. */
  review(): void {
    if (this.isDue) return;
    this.isDue = true;
    this.runtime.soon(() => {
      this.isDue = false;
      // A node that shuts down is busy, and says itself when it has left.
      for (const { to } of this.requests.unanswered().filter(isToFormerLeader))
        if (!this.asked.has(to.incarnation) && !this.bus.isLeaving(to)) void this.askForAnswer(to);
    });
  }

  /** Nodes of every release refuse this topic while they stay, and that is answer enough. */
  private async askForAnswer(to: NodeInfo): Promise<void> {
    this.asked.add(to.incarnation);
    // The question and the answer may each wait for a poll.
    const timeoutMs = ANSWER_MS + 2 * this.readDelayMs();
    const ask = { to, topic: LEAVING_TOPIC, timeoutMs, signal: undefined };
    try {
      await this.bus.request(ask, undefined, { by: 'name' });
    } catch (error) {
      if (codeOf(error) === 'CLUSTER_CALL_TIMEOUT')
        this.requests.lost(to, 'it is silent, and another node leads', isToFormerLeader);
    } finally {
      this.asked.delete(to.incarnation);
    }
  }
}

function isToFormerLeader({ to, election }: Ask): boolean {
  const leader = election?.leader?.incarnation;
  return leader !== undefined && leader !== to.incarnation;
}
