/** Elections by name, as this node knows them. */
import { Inject } from '@nestjs/common';
import { Cluster, ClusterLeadership } from '@nest-cluster/core';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { notFound } from '../http/problem.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { electionOperations as calls } from '../openapi/operations.js';
import { keyPage, pageOf } from '../paging/key-page.js';
import { NodeCommands } from './node-commands.js';
import { AuditLog } from '../access/audit-log.js';

@ManagementController()
export class ElectionsController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterLeadership)
    private readonly leadership: Pick<ClusterLeadership, 'elections' | 'peekElection' | 'moveElection'>,
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(NodeCommands) private readonly commands: NodeCommands,
  ) {}

  @Route(calls.list)
  async list({ query }: Input<typeof calls.list>): Promise<Answer<typeof calls.list>> {
    const { prefix, limit, after } = pageOf(query);
    const leaders = new Map(this.leadership.elections().map(({ name, leader }) => [name, leader]));
    const { keys, cursor, total } = await keyPage(leaders.keys(), prefix, limit, after);
    const elections = keys.map((name) => {
      const leader = leaders.get(name);
      return { name, leader: leader?.name ?? null, token: leader?.token ?? null };
    });
    const members = this.cluster.nodes.filter(({ role, up }) => role === 'member' && up);
    const counts = new Map<string | null, number>(members.map(({ name }) => [name, 0]));
    for (const [name, leader] of leaders)
      if (name.startsWith(prefix))
        counts.set(leader?.name ?? null, (counts.get(leader?.name ?? null) ?? 0) + 1);
    const spread = Array.from(counts, ([node, count]) => ({ node, elections: count }));
    return { elections, spread, cursor, total };
  }

  @Route(calls.move)
  async move({
    request,
    path: { name },
    query,
  }: Input<typeof calls.move>): Promise<Answer<typeof calls.move>> {
    if (!this.leadership.peekElection(name)?.leader)
      throw notFound(`there is no known leader of ${JSON.stringify(name)}`);
    await this.audit.recordAction(request, { action: 'election.move', target: name }, () =>
      this.leadership.moveElection(name, query.to),
    );
    const { leader } = this.leadership.peekElection(name) ?? {};
    return { name, leader: leader?.name ?? null, token: leader?.token ?? null };
  }

  @Route(calls.stepDown)
  async stepDown({ request, path }: Input<typeof calls.stepDown>): Promise<Answer<typeof calls.stepDown>> {
    const election = path.name;
    const node = this.leadership.elections().find(({ name }) => name === election)?.leader?.name;
    if (node === undefined) throw notFound(`there is no known leader of ${JSON.stringify(election)}`);
    await this.audit.recordAction(request, { action: 'election.stepDown', target: election }, () =>
      this.commands.send(node, { do: 'stepDown', election }),
    );
    return { node, accepted: 'stepDown' };
  }
}
