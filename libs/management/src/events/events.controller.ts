/**
 * The event stream of this node, as `text/event-stream`. `Last-Event-ID` resumes after a client's last event.
 * If that is not possible, the first event is `reset`, and the client must read everything again.
 */
import { Inject } from '@nestjs/common';
import { takeOver } from '../http/http.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { eventOperations as calls } from '../openapi/operations.js';
import { EventHub } from './event-hub.js';
import { maySeeValues } from '../http/request-access.js';

@ManagementController()
export class EventsController {
  constructor(@Inject(EventHub) private readonly hub: EventHub) {}

  @Route(calls.follow)
  follow({ request, response }: Input<typeof calls.follow>): Answer<typeof calls.follow> {
    this.hub.assertRoom();
    const lastId = request.headers['last-event-id'];
    this.hub.follow(
      takeOver(response),
      typeof lastId === 'string' ? lastId : undefined,
      maySeeValues(request),
    );
  }
}
