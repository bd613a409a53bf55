/** What users and operators do with jobs and schedules. */
import { ClusterCrons, type RunPage } from '@nest-cluster/core';
import { Inject, Injectable } from '@nestjs/common';
import type { Call, JobVerb, KeptRun } from '../../story/notes.js';
import { isChore } from '../chores.js';
import { expressionOf, keepsRuns, tickOf } from '../jobs.js';
import { WORLD, type Surroundings } from '../surroundings.js';

const WEEK_MS = 7 * 86_400_000;

@Injectable()
export class JobCalls implements Record<JobVerb, (call: Call) => unknown> {
  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly crons: ClusterCrons,
  ) {}

  schedule({ id, key, dueAt }: Call): Promise<void> {
    return this.crons.schedule('timer', { name: key, at: dueAt, data: id });
  }

  cancel({ key }: Call): Promise<unknown> {
    return this.crons.cancel('timer', key);
  }

  /** As when a subscription is renewed: the ticks stay, and the end moves. */
  declare({ dueAt }: Call): Promise<void> {
    const cron = expressionOf(this.world.story.setup.periodMs);
    return this.crons.schedule('digest', { name: 'ada', cron, endAt: dueAt + WEEK_MS });
  }

  startPoll({ dueAt }: Call): Promise<unknown> {
    return this.crons.schedule('poll', { name: 'inbox', at: dueAt }, { if: 'absent' });
  }

  pause(): Promise<void> {
    return this.crons.pause(`report${this.world.code.renames}`);
  }

  resume(): Promise<void> {
    return this.crons.resume(`report${this.world.code.renames}`);
  }

  runNow(): Promise<void> {
    return this.crons.run('billing');
  }

  /** Reads the whole history of runs. */
  async review(): Promise<void> {
    const { crons, world } = this;
    if (!keepsRuns(world)) return;
    const since = world.now();
    const runs: KeptRun[] = [];
    for (let page: RunPage | undefined; page?.next !== null;) {
      page = await crons.listRuns({ after: page?.next, limit: 300 });
      for (const { handler, name, scheduledAt, result, attempt, node } of page.runs)
        if (!isChore(name))
          runs.push({ ...tickOf(handler ? `${handler}/${name}` : name, scheduledAt), result, attempt, node });
    }
    const keptSince: Record<string, number | null> = {};
    for (const { name: handler } of [
      ...crons.list().filter(({ name }) => !isChore(name)),
      ...crons.handlers(),
    ])
      for (const result of ['done', 'failed', 'interrupted', 'cancelled', 'missed'] as const)
        keptSince[`${handler} ${result}`] = (await crons.listRuns({ handler, result, limit: 1 })).keptSince;
    world.note({ type: 'reviewed', since, runs, keptSince });
  }

  /** Does what the warnings ask of an operator: it cancels schedules that have failed for good, and jobs whose method is gone. */
  async tidy(): Promise<void> {
    for (const handler of ['timer', 'poll'])
      for (const { name, next, running } of await this.crons.listSchedules({ handler, failing: true }))
        if (next === null && running === null) await this.crons.cancel(handler, name);
    for (const { name, nodes } of this.crons.list())
      if (name.startsWith('Cleanup') && nodes.length === 0) await this.crons.cancel(name);
  }
}
