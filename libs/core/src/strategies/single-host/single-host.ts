/** Lists all nodes of a cluster that runs on one host, so it needs no `size` (V6). */
import type { ClusterStrategy, ContactPoint, StrategyContext } from '../../backend/cluster-strategy.js';
import { contactPoint } from '../../support/contact-point.js';
import { messageOf } from '../../support/unknown-value.js';
import { ProcessList } from './process-list.js';

export class SingleHostStrategy implements ClusterStrategy {
  readonly name = 'gossip';
  readonly listsAll = true;
  readonly carriesPort = true;
  readonly listenMs: number;
  private list: ProcessList | undefined;

  /** `gossip` finds the nodes that do not write the list, because they have a `size`. */
  constructor(
    private readonly folder: string,
    private readonly gossip: ClusterStrategy | undefined,
  ) {
    this.listenMs = gossip?.listenMs ?? 0;
  }

  async start(context: StrategyContext): Promise<void> {
    this.list = new ProcessList(
      this.folder,
      context.cluster,
      contactPoint(context.self.host, context.self.port),
    );
    try {
      await this.gossip?.start?.({ ...context, loopbackOnly: true });
    } catch (error) {
      context.note?.(`only processes with the same settings are found: ${messageOf(error)}`);
    }
  }

  async discover(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    // Gossip reports nodes through the context. Its own list keeps ended ones, whose ports other programs may have taken.
    await this.gossip?.discover(signal).catch(() => undefined);
    return this.list?.addAndRead() ?? [];
  }

  async stop(): Promise<void> {
    const { list } = this;
    this.list = undefined;
    await this.gossip?.stop?.();
    list?.remove();
  }
}
