/**
 * The cluster as a whole, and its recovery mode.
 */
import { Delete, Inject, Post, Req } from '@nestjs/common';
import { ClusterStore } from '@nest-cluster/core';
import type { HttpRequest } from '../http/http.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { badRequest } from '../http/problem.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { clusterOperations as calls } from '../openapi/operations.js';
import { ClusterReport } from './cluster-report.js';
import { Viewpoint, type ViewReader } from '../peers/viewpoint.js';
import { AuditLog } from '../access/audit-log.js';
import type { ClusterResponse } from '../openapi/response-types.js';
import { CallReader } from '../routing/call-reader.js';

@ManagementController()
export class ClusterController {
  private readonly readReport: ViewReader<ClusterResponse>;

  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterReport) private readonly report: ClusterReport,
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(CallReader) private readonly reader: CallReader,
    @Inject(Viewpoint) viewpoint: Viewpoint,
  ) {
    this.readReport = viewpoint.shareView('report', () => report.whole());
  }

  @Route(calls.show)
  async show({ request }: Input<typeof calls.show>): Promise<Answer<typeof calls.show>> {
    return this.readReport(request);
  }

  @Route(calls.change)
  async change({ request, readFields }: Input<typeof calls.change>): Promise<Answer<typeof calls.change>> {
    const { recovery } = await readFields();
    if (recovery !== 'automatic' && recovery !== 'manual')
      throw badRequest('recovery must be automatic or manual');
    await this.audit.recordAction(request, { action: 'recovery.set', target: recovery }, () =>
      this.store.setRecovery(recovery),
    );
    return this.report.whole();
  }

  @Post()
  post(@Req() request: HttpRequest): never {
    throw this.reader.refuseRequest(request);
  }

  @Delete()
  delete(@Req() request: HttpRequest): never {
    throw this.reader.refuseRequest(request);
  }
}
