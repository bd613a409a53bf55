/** Elections by name, as this node knows them. */
import { Delete, Get, Inject, Req, Res } from '@nestjs/common';
import { ClusterLeadership } from '@nest-cluster/core';
import { OpenTo } from '../access/open-to.decorator.js';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { nameOf, pageOf } from '../http/input.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { notFound } from '../http/problem.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { Operation } from '../openapi/operation.js';
import { electionOperations } from '../openapi/operations.js';
import { keyPage } from '../paging/key-page.js';
import { NodeCommands } from './node-commands.js';
import type { CommandResponse } from './nodes.controller.js';
import { AuditLog } from '../access/audit-log.js';

/** Response to `GET /cluster/elections`. */
export interface ElectionsResponse {
  /** Elections of this page, sorted by name. */
  readonly elections: readonly {
    readonly name: string;
    /** Name of the leader; null if there is none. */
    readonly leader: string | null;
    /** Fencing token of the leader; null if there is none. */
    readonly token: number | null;
  }[];
  /** Cursor of the next page; null on the last one. */
  readonly cursor: string | null;
  /** Number of elections with the prefix. */
  readonly total: number;
}

@ManagementController('elections')
export class ElectionsController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterLeadership) private readonly leadership: Pick<ClusterLeadership, 'elections'>,
    @Inject(NodeCommands) private readonly commands: NodeCommands,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
  ) {}

  @Get()
  @OpenTo('readers')
  @Operation(electionOperations.list)
  async list(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const { prefix, limit, after } = pageOf(request);
    const leaders = new Map(this.leadership.elections().map(({ name, leader }) => [name, leader]));
    const { keys, cursor, total } = await keyPage(leaders.keys(), prefix, limit, after);
    const elections = keys.map((name) => {
      const leader = leaders.get(name);
      return { name, leader: leader?.name ?? null, token: leader?.token ?? null };
    });
    answer(response, 200, { elections, cursor, total } satisfies ElectionsResponse);
  }

  @Delete(':name')
  @Operation(electionOperations.stepDown)
  async stepDown(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const election = nameOf(request, this.management.path, 'elections');
    const node = this.leadership.elections().find(({ name }) => name === election)?.leader?.name;
    if (node === undefined) throw notFound(`there is no known leader of ${JSON.stringify(election)}`);
    await this.audit.recordAction(request, { action: 'election.stepDown', target: election }, () =>
      this.commands.send(node, { do: 'stepDown', election }),
    );
    answer(response, 202, { node, accepted: 'stepDown' } satisfies CommandResponse);
  }
}
