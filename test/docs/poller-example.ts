import { Injectable } from '@nestjs/common';
import { OnLeadershipAcquired, type LeadershipAcquiredEvent } from '@nest-cluster/core';
import { Exchange } from './services.js';

@Injectable()
export class Feed {
  constructor(private readonly exchange: Exchange) {}

  @OnLeadershipAcquired()
  connect({ signal }: LeadershipAcquiredEvent): void {
    if (signal.aborted) return;
    this.exchange.connect();
    signal.addEventListener('abort', () => this.exchange.disconnect());
  }
}
