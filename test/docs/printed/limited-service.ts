import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule, WithRateLimit } from '@nest-cluster/core';
import { Smtp } from '../services.js';

// #region printed
@Injectable()
export class Mailer {
  constructor(private readonly smtp: Smtp) {}

  @WithRateLimit('mail', (_to: string, signal: AbortSignal) => ({ limit: 1, intervalMs: '1s', signal }))
  async send(to: string, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    await this.smtp.send(to);
  }
}

@Injectable()
export class Invitations {
  constructor(private readonly mailer: Mailer) {}

  @OnClusterSchedule('invite')
  async invite({ name, signal }: ClusterTick): Promise<void> {
    await this.mailer.send(name, signal);
  }
}
// #endregion
