/** A handler with a backlog, on each way to store schedules. */
import type { ClusterSchedule } from '@nest-cluster/core';
import { aborted, JobStage, type SeenTick } from '../jobs/jobs.fixture.js';

export type Setup = 'a mesh' | 'an engine' | 'the index';

export class BacklogStage extends JobStage {
  /** The runs that `lasting()` has completed. */
  readonly done: SeenTick[] = [];

  constructor(private readonly setup: Setup) {
    super({ backend: setup === 'a mesh' ? 'mesh' : 'engine' });
  }

  async startWith(...decorators: MethodDecorator[]): Promise<void> {
    await this.start(() => [decorators], this.setup === 'the index' ? { schedules: 'indexed' } : {});
    await this.cluster.advance(3_000);
  }

  async add(
    count: number,
    timing: Omit<ClusterSchedule, 'name'> = { delay: 0 },
    prefix = 'n',
  ): Promise<void> {
    await this.call((crons) =>
      Promise.all(
        Array.from({ length: count }, (_, at) => crons.schedule('mail', { name: prefix + at, ...timing })),
      ),
    );
  }

  lasting(ms: number): (tick: SeenTick) => Promise<void> {
    const { runtime } = this.leader.cluster;
    return async (tick) => {
      await Promise.race([new Promise<void>((resolve) => runtime.after(ms, resolve)), aborted(tick)]);
      this.done.push(tick);
    };
  }

  awaitDone(count: number, ms: number): Promise<void> {
    return this.cluster.eventually(`${count} runs are done`, () => this.done.length >= count, ms);
  }

  /** Lets a long time pass in one jump, and then lets the nodes notice it. */
  async pass(ms: number): Promise<void> {
    await this.cluster.skip(ms);
    await this.cluster.advance(5_000);
  }
}
