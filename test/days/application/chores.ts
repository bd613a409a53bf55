/** The recipes for leader-only work: the timers of Nest, a task that sometimes throws, and slow listeners. */
import {
  ClusterStore,
  LeaderOnly,
  OnLeadershipAcquired,
  OnLeadershipLost,
  OnNodeDown,
  OnStoreWritten,
  type LeadershipAcquiredEvent,
  type NodeDownEvent,
  type StoreWrittenEvent,
} from '@nest-cluster/core';
import { Inject, Injectable, type Type } from '@nestjs/common';
import { Cron, Interval, type SchedulerRegistry } from '@nestjs/schedule';
import type { Call, Chore } from '../story/notes.js';
import { chimeMsOf, CHORE_MS, ROUND_MS } from '../story/story.js';
import type { Runs } from './runs.js';
import { sleepUnlessAborted, WORLD, type Surroundings } from './surroundings.js';

/** The job of the `@Cron()`, as events name it. */
export const CHIME = 'Chores.chime';
/** The longest time after which the task throws. */
const TASK_MS = 40_000;
/** Each order also overwrites one of so many keys. */
const SHELVES = 2;

export function isChore(job: string): boolean {
  return job.startsWith('Chores.');
}

@Injectable()
export class ChoreCalls {
  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly store: ClusterStore,
  ) {}

  async order({ id }: Call): Promise<void> {
    await Promise.all([this.store.set(`order-${id}`, id), this.store.set(`order-shelf-${id % SHELVES}`, id)]);
  }

  /** It tells the ledger which nodes know of a change. */
  @OnStoreWritten('order-*')
  witness({ key, value }: StoreWrittenEvent<number>): void {
    this.world.note({ type: 'witnessed', key, id: value });
  }
}

export function defineChores(world: Surroundings, runs: Runs): Type {
  const { story, note, sleep, random } = world;

  async function work(chore: Chore, about: { key?: string; id?: number } = {}): Promise<void> {
    note({ type: 'chore', chore, step: 'began', ...about });
    await sleep(CHORE_MS * random());
    const throws = (chore === 'chime' || chore === 'round') && !runs.isHurried && random() < 0.1;
    note({ type: 'chore', chore, step: throws ? 'threw' : 'ended', ...about });
    if (throws) throw new Error(`the ${chore} fails`);
  }

  class Chores {
    @Cron(`*/${chimeMsOf(story.setup) / 1_000} * * * * *`)
    @LeaderOnly()
    chime(): Promise<void> {
      return work('chime');
    }

    @Interval(ROUND_MS)
    @LeaderOnly()
    round(): Promise<void> {
      return work('round');
    }

    @OnLeadershipAcquired()
    async consume({ signal, token: id }: LeadershipAcquiredEvent): Promise<void> {
      note({ type: 'chore', chore: 'task', step: 'began', id });
      do await sleepUnlessAborted(world, TASK_MS * random() ** 2, signal);
      while (runs.isHurried && !signal.aborted);
      note({ type: 'chore', chore: 'task', step: signal.aborted ? 'ended' : 'threw', id });
      if (!signal.aborted) throw new Error('the task fails');
    }

    @OnLeadershipLost()
    disconnect(): Promise<void> {
      return work('farewell');
    }

    @OnStoreWritten('order-*')
    @LeaderOnly()
    ship({ key, value }: StoreWrittenEvent<number>): Promise<void> {
      return work('shipment', { key, id: value });
    }

    @OnNodeDown()
    @LeaderOnly()
    takeOver({ node }: NodeDownEvent): Promise<void> {
      return work('takeover', { key: node.name });
    }
  }
  return Chores;
}

/** The timers of Nest run in real time, so they would outlive a virtual process. */
export function clearTimers(registry: SchedulerRegistry): void {
  for (const name of registry.getIntervals()) registry.deleteInterval(name);
  for (const name of registry.getCronJobs().keys()) registry.deleteCronJob(name);
}
