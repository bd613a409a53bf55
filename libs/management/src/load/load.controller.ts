/** How busy this node and the cluster are. */
import { Inject } from '@nestjs/common';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { loadOperations as calls } from '../openapi/operations.js';
import { LoadReadings } from './load-readings.js';
import { Viewpoint, type ViewReader } from '../peers/viewpoint.js';
import { LoadHistory } from './load-history.js';
import type { LoadHistoryResponse } from '../openapi/response-types.js';

@ManagementController()
export class LoadController {
  private readonly readTotal: ViewReader<LoadHistoryResponse>;

  constructor(
    @Inject(LoadReadings) private readonly readings: LoadReadings,
    @Inject(LoadHistory) private readonly history: LoadHistory,
    @Inject(Viewpoint) viewpoint: Viewpoint,
  ) {
    this.readTotal = viewpoint.shareView('loadHistory', (after) => history.readTotal(Number(after)));
  }

  @Route(calls.history)
  async showHistory({ request, query }: Input<typeof calls.history>): Promise<Answer<typeof calls.history>> {
    const { node, after = 0 } = query;
    return node === undefined ? this.readTotal(request, after) : this.history.readNode(node, after);
  }

  @Route(calls.show)
  show({ query }: Input<typeof calls.show>): Answer<typeof calls.show> {
    return this.readings.read(query.after);
  }
}
