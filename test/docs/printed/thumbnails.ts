import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import { Files } from '../services.js';

@Injectable()
export class Thumbnails {
  constructor(private readonly files: Files) {}

  @OnClusterSchedule('thumbnail', { runOn: 'any', concurrency: 5 })
  async render({ name }: ClusterTick): Promise<void> {
    await this.files.resize(name);
  }
}
