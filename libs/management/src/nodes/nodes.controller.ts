/** State of single nodes, and commands for them. */
import { Inject } from '@nestjs/common';
import { Cluster } from '@nest-cluster/core';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Problem, badRequest } from '../http/problem.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { nodeOperations as calls } from '../openapi/operations.js';
import { ClusterReport } from './cluster-report.js';
import { NodeCommands, isAddress } from './node-commands.js';
import { NodeRpc } from '../peers/node-rpc.js';
import { readTraffic } from './node-report.js';
import { OwnView } from './own-view.js';
import { AuditLog } from '../access/audit-log.js';
import type { LinkTraffic, NodeResponse } from '../openapi/response-types.js';

@ManagementController()
export class NodesController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(ClusterReport) private readonly report: ClusterReport,
    @Inject(NodeCommands) private readonly commands: NodeCommands,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
    @Inject(OwnView) private readonly own: OwnView,
  ) {}

  @Route(calls.list)
  async list({ query }: Input<typeof calls.list>): Promise<Answer<typeof calls.list>> {
    return query.past ? this.report.incarnations() : this.report.nodes();
  }

  @Route(calls.show)
  async show({ path }: Input<typeof calls.show>): Promise<Answer<typeof calls.show>> {
    const { name } = path;
    const known = this.cluster.node(name);
    const all = await this.report.nodes();
    const node = all.find(({ incarnation }) => incarnation === known?.incarnation);
    if (node === undefined)
      throw new Problem(404, 'CLUSTER_NODE_UNKNOWN', `no node is named ${JSON.stringify(name)}`);
    return { ...node, links: await this.trafficOf(node) };
  }

  @Route(calls.join)
  async join({ request, path, readFields }: Input<typeof calls.join>): Promise<Answer<typeof calls.join>> {
    const node = path.name;
    const { address } = await readFields();
    if (address !== undefined && !(typeof address === 'string' && isAddress(address)))
      throw badRequest('address must be host:port');
    await this.audit.recordAction(
      request,
      { action: 'node.join', target: node, details: address ? { address } : {} },
      () => this.commands.send(node, { do: 'join', address }),
    );
    return { node, accepted: 'join' };
  }

  @Route(calls.end)
  async end({ request, path, query }: Input<typeof calls.end>): Promise<Answer<typeof calls.end>> {
    const node = path.name;
    const { mode, ifHarmless } = query;
    await this.audit.recordAction(request, { action: `node.${mode}`, target: node }, () =>
      this.commands.send(node, { do: mode, ...(ifHarmless && { ifHarmless }) }),
    );
    return { node, accepted: mode };
  }

  private async trafficOf(node: NodeResponse): Promise<readonly LinkTraffic[]> {
    if (node.self) return this.own.traffic();
    if (node.view === null) return [];
    return this.rpc.ask(node.name, 'traffic').then(readTraffic, () => []);
  }
}
