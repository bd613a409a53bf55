/** Groups and their members on all live nodes. */
import { Inject } from '@nestjs/common';
import { ClusterBus, type GroupMember } from '@nest-cluster/core';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { notFound } from '../http/problem.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { groupOperations as calls } from '../openapi/operations.js';
import { ListPages } from '../paging/list-pages.js';
import { plainValue } from '../http/plain-value.js';
import { runtimeOf } from '@nest-cluster/core/internal';
import { maySeeValues } from '../http/request-access.js';
import { pageOf } from '../paging/key-page.js';

@ManagementController()
export class GroupsController {
  private readonly groups: ListPages<string>;
  private readonly members: ListPages<GroupMember>;

  constructor(@Inject(ClusterBus) private readonly bus: ClusterBus) {
    this.groups = new ListPages(runtimeOf(bus), () => bus.groups(), String);
    this.members = new ListPages(
      runtimeOf(bus),
      (group) => bus.members(group),
      ({ id }) => id,
    );
  }

  @Route(calls.list)
  async list({ query }: Input<typeof calls.list>): Promise<Answer<typeof calls.list>> {
    const { prefix, limit, after } = pageOf(query);
    const { keys, cursor, total } = await this.groups.page(prefix, limit, after);
    const groups = keys.map((group) => {
      const members = this.bus.members(group);
      return { group, size: members.length, nodes: [...new Set(members.map(({ node }) => node))].sort() };
    });
    return { groups, cursor, total };
  }

  @Route(calls.show)
  async show({ request, path, query }: Input<typeof calls.show>): Promise<Answer<typeof calls.show>> {
    const { group } = path;
    const { limit, after } = pageOf(query);
    const { keys, cursor, total, known } = await this.members.page('', limit, after, group);
    if (known.size === 0) throw notFound(`the group ${JSON.stringify(group)} has no members`);
    const members = keys.flatMap((id) => {
      const member = known.get(id);
      if (member === undefined) return [];
      return {
        ...member,
        metadata: maySeeValues(request) ? (plainValue(member.metadata).value ?? null) : null,
      };
    });
    return { group, members, cursor, total };
  }
}
