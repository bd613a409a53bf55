/** Counts what this node publishes while another one counts as failed. No packet shows that loss if the node returns (B1). */
import type { Incarnation, NodeEvent } from '@nest-cluster/protocol';
import { isHousekeeping } from '../../channels/bus/own-topics.js';

/** If more topics are in use, the one that has been quiet for the longest time is counted as `*`. */
const TOPICS_MAX = 256;
/** Most failed nodes never return, so the oldest are forgotten. */
const NODES_MAX = 1_024;

export class AbsentNodes {
  /** The topic of the latest message comes last. */
  private readonly published = new Map<string, number>();
  /** The counts at the time at which each node failed. */
  private readonly nodes = new Map<Incarnation, Map<string, number>>();

  constructor(private readonly report: (to: Incarnation, topic: string, count: number) => void) {}

  countMessage(topic: string): void {
    const { published, nodes } = this;
    if (nodes.size === 0 || isHousekeeping(topic)) return;
    const count = published.get(topic) ?? 0;
    published.delete(topic);
    published.set(topic, count + 1);
    if (published.size <= TOPICS_MAX) return;
    const [first, second] = published.keys();
    const quietest = first === '*' ? second : first;
    // The earlier counts move too, so a node hears only of what was published during its own absence.
    if (quietest !== undefined)
      for (const counts of [published, ...nodes.values()]) forgetTopic(counts, quietest);
  }

  takeEvent(event: NodeEvent): void {
    const { published, nodes } = this;
    if (event.type === 'nodeDown' && event.reason === 'failed') {
      nodes.set(event.node.incarnation, new Map(published));
      const [oldest] = nodes.keys();
      if (oldest !== undefined && nodes.size > NODES_MAX) nodes.delete(oldest);
    }
    if (event.type !== 'nodeUp') return;
    const { incarnation } = event.node;
    const before = nodes.get(incarnation);
    if (before === undefined) return;
    nodes.delete(incarnation);
    for (const [topic, count] of published) {
      const missed = count - (before.get(topic) ?? 0);
      if (missed > 0) this.report(incarnation, topic, missed);
    }
  }
}

function forgetTopic(counts: Map<string, number>, topic: string): void {
  counts.set('*', (counts.get('*') ?? 0) + (counts.get(topic) ?? 0));
  counts.delete(topic);
}
