import { Controller, type MessageEvent, Param, Post, Sse } from '@nestjs/common';
import { ClusterBus } from '@nest-cluster/core';
import type { Observable } from 'rxjs';

@Controller('progress')
export class ProgressController {
  constructor(private readonly bus: ClusterBus) {}

  @Post(':id')
  report(@Param('id') id: string): void {
    this.bus.publish('progress.made', { id });
  }

  // #region printed
  @Sse()
  stream(): Observable<MessageEvent> {
    return this.bus.observe('progress.*');
  }
  // #endregion
}
