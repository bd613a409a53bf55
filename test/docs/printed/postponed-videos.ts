import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule, PostponeError } from '@nest-cluster/core';

@Injectable()
export class Videos {
  // #region printed
  @OnClusterSchedule('publish')
  async publish({ name, signal }: ClusterTick): Promise<void> {
    const response = await fetch(`https://videos.example/${name}/publish`, { method: 'POST', signal });
    if (response.status === 409) throw new PostponeError('60s'); // the video is not ready yet
    if (!response.ok) throw new Error(`the provider answered ${response.status}`);
  }
  // #endregion
}
