/** The body of all jobs and handlers. It takes its time, and gets into the trouble that the story asks for. */
import { once } from 'node:events';
import type { ClusterTick } from '@nest-cluster/core';
import type { Job, Trouble } from '../story/story.js';
import type { Surroundings } from './surroundings.js';

export class Runs {
  trouble: { readonly how: Trouble; readonly until: number } | undefined;
  /** In the evening runs take no time, so that a backlog of hours ends. */
  isHurried = false;
  private count = 0;

  constructor(private readonly world: Surroundings) {}

  async run(
    job: Job,
    { name, scheduledAt, attempt, token, data, signal }: ClusterTick,
    finish?: () => Promise<void>,
  ): Promise<void> {
    const { note, pid } = this.world;
    const run = { job, key: job === 'timer' ? name : '', dueAt: scheduledAt, run: `${pid}.${++this.count}` };
    let isDone = false;
    note({ type: 'began', ...run, attempt, token, data });
    try {
      await this.work(signal);
      await finish?.();
      isDone = true;
    } finally {
      note({ type: 'ended', ...run, isDone });
    }
  }

  private async work(signal: AbortSignal): Promise<void> {
    const { now, sleep, random, story } = this.world;
    const leftMs = (this.trouble?.until ?? 0) - now();
    const trouble = leftMs > 0 && random() < 0.7 ? this.trouble?.how : undefined;
    if (trouble === 'hang') return sleep(leftMs);
    const ms = trouble === 'linger' ? leftMs : story.setup.runMs * random() ** 2;
    signal.throwIfAborted();
    if (ms > 0 && !this.isHurried) await Promise.race([sleep(ms), once(signal, 'abort')]);
    signal.throwIfAborted();
    if (trouble === 'throw') throw new Error('the mail server is down');
  }
}
