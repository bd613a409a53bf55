import { setTimeout } from 'node:timers/promises';
import { Injectable, Logger } from '@nestjs/common';
import { ClusterStore, OnLeadershipAcquired, type LeadershipAcquiredEvent } from '@nest-cluster/core';
import { Outbox } from './services.js';

@Injectable()
export class Poller {
  constructor(
    private readonly outbox: Outbox,
    private readonly store: ClusterStore,
  ) {}

  @OnLeadershipAcquired()
  async poll({ signal, token }: LeadershipAcquiredEvent): Promise<void> {
    let cursor = (await this.store.get<number>('outbox:cursor')) ?? 0;
    try {
      while (!signal.aborted) {
        for (const id of await this.outbox.listAfter(cursor, signal)) {
          const isClaimed = await this.outbox.claim(id, token);
          signal.throwIfAborted();
          if (isClaimed) await this.outbox.sendAndMark(id);
          cursor = id;
        }
        await setTimeout(1_000, undefined, { signal });
      }
    } finally {
      await this.store.set('outbox:cursor', cursor).catch((error: unknown) => Logger.error(error));
    }
  }
}
