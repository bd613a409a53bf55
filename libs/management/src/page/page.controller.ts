/** The page. It contains no secret: without a token it is served with status 401, and asks for one. */
import { UseFilters } from '@nestjs/common';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { pageOperations as calls } from '../openapi/operations.js';
import { PageFilter } from './page.filter.js';
import { sendPage } from './page.js';

@ManagementController()
export class PageController {
  @UseFilters(PageFilter)
  @Route(calls.show)
  show({ response }: Input<typeof calls.show>): Answer<typeof calls.show> {
    sendPage(response, 200);
  }
}
