import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule, WithRateLimit } from '@nest-cluster/core';

@Injectable()
export class Mailer {
  readonly sent: string[] = [];

  @WithRateLimit('mail', (_to: string, signal: AbortSignal) => ({ limit: 1, intervalMs: '1s', signal }))
  async send(to: string, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    this.sent.push(to);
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
