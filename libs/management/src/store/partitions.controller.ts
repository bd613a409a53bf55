/** Manual recovery (P4): partitions, the preview of a choice, and the choice. */
import { Get, Inject, Post, Req, Res } from '@nestjs/common';
import { Cluster, ClusterStore, type ChangedEntry, type PartitionChoice } from '@nest-cluster/core';
import { BodyReader } from '../http/body-reader.js';
import { KeyMask } from '../access/key-mask.js';
import { maySeeValues } from '../http/request-access.js';
import { OpenTo } from '../access/open-to.decorator.js';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { fieldsOf, nameOf } from '../http/input.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Problem, badRequest } from '../http/problem.js';
import { NODE_NAME_CHARS_MAX } from '../limits.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { Operation } from '../openapi/operation.js';
import { partitionOperations } from '../openapi/store-operations.js';
import { PartitionReports, type PartitionResponse } from './partition-reports.js';
import { plainValue } from '../http/plain-value.js';
import { AuditLog } from '../access/audit-log.js';

/** Changes of one side since the partition. */
export interface SideDifference {
  /** Name of a node on that side, for `keep`. */
  readonly side: string;
  /** Keys that it wrote and this side does not have. */
  readonly written: readonly string[];
  /** Keys that it deleted and this side still has. */
  readonly deleted: readonly string[];
  /** Keys that both sides changed. */
  readonly conflicts: readonly string[];
  /** Total number of keys, even if the lists are truncated. */
  readonly total: number;
}

/** Differences as seen by the responding node. Lists are truncated, totals are not. */
export interface DifferenceResponse {
  /** Id of the partition. */
  readonly partition: string;
  /** Changes of each other side. */
  readonly sides: readonly SideDifference[];
  /** Keys that changed only on this side. Keeping another side would drop these changes. */
  readonly here: { readonly keys: readonly string[]; readonly total: number };
}

@ManagementController('partitions')
export class PartitionsController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(PartitionReports) private readonly book: PartitionReports,
    @Inject(KeyMask) private readonly mask: KeyMask,
    @Inject(BodyReader) private readonly bodies: BodyReader,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
  ) {}

  @Get()
  @OpenTo('readers')
  @Operation(partitionOperations.list)
  list(@Res() response: HttpResponse): void {
    answer(response, 200, this.book.list());
  }

  @Get(':id/diff')
  @OpenTo('readers')
  @Operation(partitionOperations.diff)
  async diff(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const { id } = this.find(this.id(request, 'diff'));
    const { partition, here, sides } = await this.store.diff(id);
    const { nodes, pastNodes } = this.cluster;
    const names = new Map([...pastNodes, ...nodes].map(({ incarnation, name }) => [incarnation, name]));
    const difference: DifferenceResponse = {
      partition,
      here,
      sides: sides.map(({ side, ...changes }) => ({ side: names.get(side) ?? side, ...changes })),
    };
    answer(response, 200, maySeeValues(request) ? difference : this.mask.maskKeysIn(difference));
  }

  @Get(':id/changes')
  @Operation(partitionOperations.changes)
  async changes(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const { id, sides } = this.find(this.id(request, 'changes'));
    const { here, there } = await this.audit.recordAction(
      request,
      { action: 'partition.export', target: id },
      () => this.store.partitionChanges(id),
    );
    answer(response, 200, { partition: id, sides, here: here.map(plainEntry), there: there.map(plainEntry) });
  }

  @Get('dropped')
  @Operation(partitionOperations.dropped)
  async dropped(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const changes = await this.audit.recordAction(
      request,
      { action: 'partition.export', target: 'dropped' },
      () => this.store.droppedChanges(),
    );
    const dropped = changes.map((each) => ({ ...each, entries: each.entries.map(plainEntry) }));
    answer(response, 200, dropped);
  }

  @Post(':id/resolve')
  @Operation(partitionOperations.resolve)
  async resolve(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const id = this.id(request, 'resolve');
    const choice = choiceOf(await this.bodies.read(request));
    const partition = this.find(id);
    if (partition.state !== 'waiting')
      throw new Problem(
        409,
        'CONFLICT',
        `partition ${id} does not wait for a choice: it is ${partition.state}`,
      );
    await this.audit.recordAction(
      request,
      { action: 'partition.resolve', target: id, details: { ...choice } },
      () => this.store.resolve(id, choice),
    );
    const { book } = this;
    const after = book.list().find((other) => other.id === id);
    answer(response, 200, after ?? book.withReport({ ...partition, state: 'healed' }));
  }

  private id(request: HttpRequest, action: string): string {
    return nameOf(request, this.management.path, 'partitions', action);
  }

  private find(id: string): PartitionResponse {
    const partition = this.book.list().find((known) => known.id === id);
    if (partition === undefined)
      throw new Problem(404, 'CLUSTER_PARTITION_UNKNOWN', `there is no partition ${JSON.stringify(id)}`);
    return partition;
  }
}

function plainEntry({ key, value: stored, expiresAt }: ChangedEntry<unknown>): object {
  const { value, exact } = plainValue(stored ?? null);
  return { key, deleted: stored === undefined, value, exact, expiresAt };
}

function choiceOf(body: unknown): PartitionChoice {
  const { choose, side } = fieldsOf(body, ['choose', 'side']);
  if (choose === 'merge' && side !== undefined)
    throw badRequest('side belongs to keep; merge takes all sides');
  if (choose === 'merge') return { choose };
  if (choose !== 'keep') throw badRequest('choose must be merge or keep');
  if (typeof side !== 'string' || side === '' || side.length > NODE_NAME_CHARS_MAX)
    throw badRequest('side must name a node of the side to keep');
  return { choose, side };
}
