/** The recipes for work on the leader. */
import { ClusterLeadership, LeaderOnly } from '@nest-cluster/core';
import { Inject, Injectable } from '@nestjs/common';
import { from, lastValueFrom, type Observable } from 'rxjs';
import type { Call, LeaderVerb } from '../../story/notes.js';
import { sleepUnlessAborted, WORLD, type Surroundings } from '../surroundings.js';

/** It is shorter than what is left of any lease. */
const CLEAN_UP_MS = 400;
/** After `stepDown()`, the lease is renewed for the work. The former release does not do that. */
const SLOW_CLEAN_UP_MS = 7_000;

@Injectable()
export class LeaderCalls implements Record<LeaderVerb, (call: Call) => unknown> {
  private abdicatedToken: number | undefined;

  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly leadership: ClusterLeadership,
  ) {}

  /** Long work that cleans up after its abort. */
  balance(): Promise<void> {
    const { world } = this;
    return this.leadership.runAsLeader(async (signal, token) => {
      const since = world.now();
      await sleepUnlessAborted(world, 10_000 * world.random(), signal);
      const isSlow = token === this.abdicatedToken && !world.code.isFormer;
      await world.sleep(isSlow ? SLOW_CLEAN_UP_MS * world.random() : CLEAN_UP_MS);
      world.note({ type: 'balanced', token, since });
    });
  }

  sign(): Promise<void> {
    return this.leadership.runAsLeader(() => this.signAsLeader());
  }

  @LeaderOnly()
  async signAsLeader(): Promise<void> {
    const { signal, token } = this.leadership;
    if (!signal.aborted) this.world.note({ type: 'led', token });
  }

  async watch(): Promise<void> {
    await lastValueFrom(this.watchAsLeader(), { defaultValue: undefined });
  }

  @LeaderOnly()
  watchAsLeader(): Observable<void> {
    this.world.note({ type: 'led', token: this.leadership.token });
    return from(this.world.sleep(CLEAN_UP_MS));
  }

  stepDown(): void {
    this.abdicatedToken = this.leadership.token;
    this.leadership.stepDown();
  }
}
