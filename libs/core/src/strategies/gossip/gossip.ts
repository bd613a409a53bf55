/**
 * Finds the nodes of one network by UDP multicast or broadcast, without a server (D1, D2, D4, W2, W4).
 *
 * Failures: an interface that cannot be used is skipped, and retried by each discovery. If none is left, or
 * another program has the port exclusively, `start` and `discover` reject and are retried. Foreign, forged,
 * replayed and damaged datagrams are dropped and reported. The next discovery makes up for lost datagrams.
 * Nodes on different hosts do not find each other if the network does not forward multicast.
 */
import type {
  ClusterStrategy,
  ContactPoint,
  StrategyContext,
  StrategyDefinition,
} from '../../backend/cluster-strategy.js';
import { defineStrategy } from '../define-strategy.js';
import { GossipSession } from './session.js';
import { presentInterfaces } from './interfaces.js';
import type { GossipOptions, GossipSettings } from './settings.js';
import { readGossipSettings } from './settings.js';

export type { GossipOptions } from './settings.js';

/** Finds the nodes of one network by multicast. Missing options come from `CLUSTER_GOSSIP_*`. */
export function gossip(options: GossipOptions = {}): StrategyDefinition {
  return defineStrategy(
    'gossip',
    (reader) => readGossipSettings(reader, options),
    (settings) => new GossipStrategy(settings),
  );
}

class GossipStrategy implements ClusterStrategy {
  readonly name = 'gossip';
  readonly carriesPort = true;
  /** Two repeated queries, and the answers to them. */
  readonly listenMs = 650;
  private session: GossipSession | undefined;

  constructor(private readonly settings: GossipSettings) {}

  /**
   * Other nodes can reach this one at the configured interface. Without it, the first address of the machine
   * could belong to a NAT.
   */
  identity(): { readonly host?: string } {
    const { interfaces } = this.settings;
    const [first] = interfaces.length === 0 ? [] : presentInterfaces(interfaces, false);
    return first === undefined ? {} : { host: first.address };
  }

  async start(context: StrategyContext): Promise<void> {
    this.stop();
    const session = new GossipSession(this.settings, context);
    this.session = session;
    try {
      await session.open();
    } catch (error) {
      this.stop();
      throw error;
    }
  }

  async discover(): Promise<readonly ContactPoint[]> {
    return (await this.session?.discover()) ?? [];
  }

  stop(): void {
    this.session?.close();
    this.session = undefined;
  }
}
