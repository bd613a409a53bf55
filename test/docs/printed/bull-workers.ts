import { Injectable, type Type } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import { Tasks } from '../services.js';

// #region printed
function createWorker(queue: string): Type {
  @Injectable()
  class Worker {
    constructor(private readonly tasks: Tasks) {}

    @OnClusterSchedule(queue, { runOn: 'any', concurrency: 5 })
    async process({ data }: ClusterTick<{ kind: string; id: string }>): Promise<void> {
      await this.tasks.run(data.kind, data.id);
    }
  }
  return Worker;
}

export const workers = ['mail', 'media'].map(createWorker); // add these to `providers`
// #endregion
