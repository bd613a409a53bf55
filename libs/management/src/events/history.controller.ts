import { Inject } from '@nestjs/common';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { eventOperations as calls } from '../openapi/operations.js';
import { EventHistory } from './event-history.js';
import { Viewpoint, type ViewReader } from '../peers/viewpoint.js';
import type { HistoryResponse } from '../openapi/response-types.js';

@ManagementController()
export class HistoryController {
  private readonly readHistory: ViewReader<HistoryResponse>;

  constructor(@Inject(EventHistory) history: EventHistory, @Inject(Viewpoint) viewpoint: Viewpoint) {
    this.readHistory = viewpoint.shareView('history', (): HistoryResponse => history.list());
  }

  @Route(calls.history)
  async list({ request }: Input<typeof calls.history>): Promise<Answer<typeof calls.history>> {
    return this.readHistory(request);
  }
}
