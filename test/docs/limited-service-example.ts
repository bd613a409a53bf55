import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule, WithRateLimit } from '@nest-cluster/core';
import { Smtp } from './services.js';

@Injectable()
export class Mailer {
  constructor(private readonly smtp: Smtp) {}

  @WithRateLimit('mail', { limit: 1, intervalMs: '1s' })
  async send(to: string): Promise<void> {
    await this.smtp.send(to);
  }
}

@Injectable()
export class Invitations {
  constructor(private readonly mailer: Mailer) {}

  @OnClusterSchedule('invite')
  async invite({ name }: ClusterTick): Promise<void> {
    await this.mailer.send(name);
  }
}
