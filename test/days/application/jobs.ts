/** The recipes of the guides on jobs and schedules. Each process gets classes of its own, because deploys change their decorators. */
import {
  ClusterCron,
  ClusterCrons,
  LeaderOnly,
  OnClusterSchedule,
  OnCronFailed,
  OnCronInterrupted,
  OnCronMissed,
  WithLock,
  WithRateLimit,
  type ClusterTick,
  type CronFailedEvent,
  type CronInterruptedEvent,
  type CronMissedEvent,
} from '@nest-cluster/core';
import { Injectable, type Type } from '@nestjs/common';
import type { Tick } from '../story/notes.js';
import { JOBS, PERMITS, RATE, tenantOf, type Guard, type Job } from '../story/story.js';
import { CHIME, isChore } from './chores.js';
import { KNOWS_TENANTS, type Runs } from './runs.js';
import { nameError, type Surroundings } from './surroundings.js';

/** About each third day has a history of runs, unless its release has none. */
export function keepsRuns({ story }: Surroundings): boolean {
  return story.setup.seed % 11 < 4 && 'listRuns' in ClusterCrons.prototype;
}

export function expressionOf(periodMs: number): string {
  return `*/${periodMs / 1_000} * * * * *`;
}

export function defineJobs({ story, code, isApi, now, note }: Surroundings, runs: Runs): Type[] {
  const { periodMs, api, concurrency, perKey, guards } = story.setup;
  if (isApi && api === 'lacksJobs') return [];
  const options = { ...story.options, disabled: isApi };
  const { runOn: _runOn, ...onLeader } = options;
  const keys = KNOWS_TENANTS &&
    perKey !== undefined && { concurrencyKey: tenantOf, concurrencyPerKey: perKey };
  const sweep = `sweep${code.methodRenames}`;
  const given = (guard: Guard, decorator: MethodDecorator): MethodDecorator =>
    guards.includes(guard) ? decorator : () => undefined;

  class Report {
    @ClusterCron(expressionOf(code.isHalved ? 2 * periodMs : periodMs), {
      ...options,
      name: `report${code.renames}`,
      formerNames: Array.from({ length: code.renames }, (_, index) => `report${index}`),
      disabled: isApi || code.isDisabled,
    })
    write(tick: ClusterTick): Promise<void> {
      return runs.run('report', tick);
    }
  }

  class Cleanup {
    @ClusterCron(expressionOf(periodMs), options)
    [sweep](tick: ClusterTick): Promise<void> {
      return runs.run('cleanup', tick);
    }
  }

  class Billing {
    @ClusterCron(expressionOf(periodMs), { ...onLeader, name: 'billing' })
    @LeaderOnly('billing')
    @given('lock', WithLock('billing'))
    charge(tick: ClusterTick): Promise<void> {
      return runs.run('billing', tick);
    }
  }

  class Digest {
    @OnClusterSchedule('digest', options)
    send(tick: ClusterTick): Promise<void> {
      return runs.run('digest', tick);
    }
  }

  class Timer {
    @OnClusterSchedule('timer', { ...options, ...keys, concurrency })
    @given('lock', WithLock(({ data }: ClusterTick<number>) => `customer:${data % 3}`))
    @given('permits', WithLock('mailer', { permits: PERMITS }))
    @given('rate', WithRateLimit('mails', RATE))
    release(tick: ClusterTick): Promise<void> {
      return runs.run('timer', tick);
    }
  }

  @Injectable()
  class Poll {
    constructor(private readonly crons: ClusterCrons) {}

    @OnClusterSchedule('poll', options)
    poll(tick: ClusterTick): Promise<void> {
      return runs.run('poll', tick, () => {
        const at = now() + periodMs;
        if (at === tick.scheduledAt) note({ type: 'askedAgain', dueAt: at });
        return this.crons.schedule('poll', { name: tick.name, at });
      });
    }
  }

  const classes: Record<Job, Type> = {
    report: Report,
    cleanup: Cleanup,
    billing: Billing,
    digest: Digest,
    timer: Timer,
    poll: Poll,
  };
  return JOBS.filter((job) => story.recipes.includes(job)).map((job) => classes[job]);
}

export function defineAlerts({ note }: Surroundings): Type {
  class Alerts {
    @OnCronMissed()
    noteMissed({ job, since, missed, isReplaced }: CronMissedEvent): void {
      if (!isChore(job)) note({ type: 'missed', ...tickOf(job, since), count: missed, isReplaced });
    }

    @OnCronFailed()
    noteFailed({ job, scheduledAt, isRepeated, attempt, error }: CronFailedEvent): void {
      if (!isChore(job))
        note({ type: 'failed', ...tickOf(job, scheduledAt), isRepeated, attempt, code: nameError(error) });
    }

    @OnCronInterrupted()
    noteInterrupted({ job, scheduledAt, isRepeated, node }: CronInterruptedEvent): void {
      if (isChore(job))
        note({ type: 'dropped', chore: job === CHIME ? 'chime' : 'round', dueAt: scheduledAt });
      else note({ type: 'interrupted', ...tickOf(job, scheduledAt), isRepeated, node });
    }
  }
  return Alerts;
}

export function tickOf(name: string, dueAt: number): Tick {
  const job = JOBS.find((each) => name.toLowerCase().startsWith(each));
  if (job === undefined) throw new Error(`an event names the unknown job ${name}`);
  return { job, key: job === 'timer' ? name.slice('timer/'.length) : '', dueAt };
}
