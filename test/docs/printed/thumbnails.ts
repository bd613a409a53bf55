import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class Thumbnails {
  readonly rendered: string[] = [];

  @OnClusterSchedule('thumbnail', { runOn: 'any', concurrency: 5 })
  render({ name }: ClusterTick): void {
    this.rendered.push(name);
  }
}
