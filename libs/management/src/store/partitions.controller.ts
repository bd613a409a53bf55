/** Manual recovery (P4): partitions, the preview of a choice, and the choice. */
import { Inject } from '@nestjs/common';
import { Cluster, ClusterStore, type ChangedEntry, type PartitionChoice } from '@nest-cluster/core';
import { KeyMask } from '../access/key-mask.js';
import { maySeeValues } from '../http/request-access.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Problem, badRequest } from '../http/problem.js';
import { NODE_NAME_CHARS_MAX } from '../limits.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { partitionOperations as calls } from '../openapi/store-operations.js';
import { PartitionReports } from './partition-reports.js';
import { plainValue } from '../http/plain-value.js';
import { AuditLog } from '../access/audit-log.js';
import type { DifferenceResponse, PartitionResponse } from '../openapi/response-types.js';

@ManagementController()
export class PartitionsController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(PartitionReports) private readonly book: PartitionReports,
    @Inject(KeyMask) private readonly mask: KeyMask,
  ) {}

  @Route(calls.list)
  list(): Answer<typeof calls.list> {
    return this.book.list();
  }

  @Route(calls.diff)
  async diff({ request, path }: Input<typeof calls.diff>): Promise<Answer<typeof calls.diff>> {
    const { id } = this.find(path.id);
    const { partition, here, sides } = await this.store.diff(id);
    const { nodes, pastNodes } = this.cluster;
    const names = new Map([...pastNodes, ...nodes].map(({ incarnation, name }) => [incarnation, name]));
    const difference: DifferenceResponse = {
      partition,
      here,
      sides: sides.map(({ side, ...changes }) => ({ side: names.get(side) ?? side, ...changes })),
    };
    return maySeeValues(request) ? difference : (this.mask.maskKeysIn(difference) as DifferenceResponse);
  }

  @Route(calls.changes)
  async changes({ request, path }: Input<typeof calls.changes>): Promise<Answer<typeof calls.changes>> {
    const { id, sides } = this.find(path.id);
    const { here, there } = await this.audit.recordAction(
      request,
      { action: 'partition.export', target: id },
      () => this.store.partitionChanges(id),
    );
    return { partition: id, sides, here: here.map(plainEntry), there: there.map(plainEntry) };
  }

  @Route(calls.dropped)
  async dropped({ request }: Input<typeof calls.dropped>): Promise<Answer<typeof calls.dropped>> {
    const changes = await this.audit.recordAction(
      request,
      { action: 'partition.export', target: 'dropped' },
      () => this.store.droppedChanges(),
    );
    return changes.map((each) => ({ ...each, entries: each.entries.map(plainEntry) }));
  }

  @Route(calls.resolve)
  async resolve({
    request,
    path,
    readFields,
  }: Input<typeof calls.resolve>): Promise<Answer<typeof calls.resolve>> {
    const { id } = path;
    const choice = choiceOf(await readFields());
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
    return after ?? book.withReport({ ...partition, state: 'healed' });
  }

  private find(id: string): PartitionResponse {
    const partition = this.book.list().find((known) => known.id === id);
    if (partition === undefined)
      throw new Problem(404, 'CLUSTER_PARTITION_UNKNOWN', `there is no partition ${JSON.stringify(id)}`);
    return partition;
  }
}

function plainEntry({
  key,
  value: stored,
  expiresAt,
}: ChangedEntry<unknown>): Answer<typeof calls.changes>['here'][number] {
  const { value, exact } = plainValue(stored ?? null);
  return { key, deleted: stored === undefined, value, exact, expiresAt };
}

function choiceOf({ choose, side }: { readonly choose?: unknown; readonly side?: unknown }): PartitionChoice {
  if (choose === 'merge' && side !== undefined)
    throw badRequest('side belongs to keep; merge takes all sides');
  if (choose === 'merge') return { choose };
  if (choose !== 'keep') throw badRequest('choose must be merge or keep');
  if (typeof side !== 'string' || side === '' || side.length > NODE_NAME_CHARS_MAX)
    throw badRequest('side must name a node of the side to keep');
  return { choose, side };
}
