/** The view of this node, for its own responses and for other nodes. */
import { Inject, Injectable } from '@nestjs/common';
import { Cluster, ClusterLeadership, ClusterStore, type ControlPlaneCounters } from '@nest-cluster/core';
import { applicationVersion, NODE_RUNTIME, RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { NodeRpc } from '../peers/node-rpc.js';
import { ProcessMeter } from './process-meter.js';
import type { LinkTraffic, NodeReport } from '../openapi/response-types.js';

/** Minimum time between two reads of the control plane's counters, in milliseconds. */
const COUNTED_MS = 250;

@Injectable()
export class OwnView {
  private readonly meter = new ProcessMeter();
  /** Read at the start, because a deploy may replace the file under a running process. */
  private readonly applicationVersion = applicationVersion() ?? null;
  private counted: Promise<ControlPlaneCounters | undefined> | undefined;
  private countedAt = -Infinity;

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(ClusterLeadership)
    private readonly leadership: Pick<ClusterLeadership, 'leader' | 'guarantee' | 'limits'>,
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(NodeRpc) line: NodeRpc,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    line.on('view', () => this.view());
    line.on('traffic', () => this.traffic());
  }

  async view(): Promise<NodeReport> {
    const { cluster, store } = this;
    const counters = await this.counters();
    const linked = cluster.nodes.filter(({ seen, self, status }) => self || (seen && status !== 'down'));
    return {
      state: cluster.state,
      size: cluster.size,
      leader: this.leader(),
      sees: linked.map(({ name }) => name),
      store: { ready: store.ready, size: store.ready ? store.size : 0 },
      warnings: cluster.warnings,
      process: this.meter.read(),
      applicationVersion: this.applicationVersion,
      allowsHalt: this.management.halt !== undefined,
      traffic: { bytesIn: counters?.transport.bytesIn ?? 0, bytesOut: counters?.transport.bytesOut ?? 0 },
    };
  }

  leader(): NodeReport['leader'] {
    const { leader, guarantee, limits } = this.leadership;
    return leader && { node: leader.name, token: leader.token, guarantee, limits };
  }

  /** Traffic by link. */
  async traffic(): Promise<readonly LinkTraffic[]> {
    const names = new Map<string, string>(this.cluster.nodes.map((node) => [node.incarnation, node.name]));
    const links = (await this.counters())?.transport.links ?? [];
    return links.flatMap(({ incarnation, bytesIn, bytesOut }) => {
      const node = names.get(incarnation);
      return node === undefined ? [] : [{ node, bytesIn, bytesOut }];
    });
  }

  private counters(): Promise<ControlPlaneCounters | undefined> {
    const now = this.runtime.mono();
    if (this.counted === undefined || now - this.countedAt >= COUNTED_MS) {
      this.countedAt = now;
      this.counted = this.cluster.counters().catch(() => undefined);
    }
    return this.counted;
  }
}
