import { Controller, type MessageEvent, Sse } from '@nestjs/common';
import { OnEvent } from '@nestjs/event-emitter';
import { OnEveryNode } from '@nest-cluster/core';
import { type Observable, Subject } from 'rxjs';

export class RuleChanged {
  constructor(readonly id: string) {}
}

@Controller()
export class ChangesController {
  private readonly changes = new Subject<MessageEvent>();

  // Each replica has clients of its own, so each needs the event.
  @OnEvent('rules.*')
  @OnEveryNode()
  tellClients(event: RuleChanged): void {
    this.changes.next({ data: event });
  }

  @Sse('changes')
  stream(): Observable<MessageEvent> {
    return this.changes;
  }
}
