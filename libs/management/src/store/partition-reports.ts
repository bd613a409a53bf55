/**
 * Partitions that this node knows, each with its report (P3). The report comes from the event about its end,
 * and is kept as long as the partition is listed.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterStore, type PartitionView } from '@nest-cluster/core';
import { OWN_EVENTS, type EventDispatcher } from '@nest-cluster/core/internal';
import type { PartitionReport, PartitionResponse } from '../openapi/response-types.js';

@Injectable()
export class PartitionReports {
  private readonly reports = new Map<string, PartitionReport>();

  constructor(
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(OWN_EVENTS) events: EventDispatcher,
  ) {
    events.subscribe(
      'partitionHealed',
      ({ partition, merged, conflicts, deletes, dropped }) =>
        this.note(partition, { merged, conflicts, deletes, dropped }),
      'the management partitions',
    );
  }

  list(): readonly PartitionResponse[] {
    return this.store.partitions().map((partition) => this.withReport(partition));
  }

  withReport(partition: PartitionView): PartitionResponse {
    const isOver = partition.state === 'healed';
    return { ...partition, report: isOver ? (this.reports.get(partition.id) ?? null) : null };
  }

  private note(partition: string, report: PartitionReport): void {
    const listed = new Set(this.store.partitions().map(({ id }) => id));
    for (const id of this.reports.keys()) if (!listed.has(id)) this.reports.delete(id);
    this.reports.set(partition, report);
  }
}
