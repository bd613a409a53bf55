/** A handler with a backlog, on each way to store schedules. */
import type { ClusterSchedule } from '@nest-cluster/core';
import { aborted, JobStage, type SeenTick } from '../jobs/jobs.fixture.js';

export type Setup = 'a mesh' | 'an engine' | 'the index';

export class BacklogStage extends JobStage {
  /** The runs that `lasting()` has completed. */
  readonly done: SeenTick[] = [];

  /** `lines` receives the warnings and errors of all nodes. */
  constructor(
    private readonly setup: Setup,
    readonly lines: string[] = [],
  ) {
    const note = (line: unknown): void => void lines.push(String(line));
    super({
      backend: setup === 'a mesh' ? 'mesh' : 'engine',
      logger: { log: () => undefined, warn: note, error: note },
    });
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
    const { runtime } = this.leader.cluster.internals;
    return async (tick) => {
      await Promise.race([new Promise<void>((resolve) => runtime.after(ms, resolve)), aborted(tick)]);
      this.done.push(tick);
    };
  }

  /** Each run blocks all nodes for `ms`, and then waits with its signal. The blocks of runs that begin together add up. */
  async compute(ms: number, isOver: () => boolean): Promise<void> {
    const upload = this.lasting(300);
    const computing: (() => void)[] = [];
    this.work = async (tick) => {
      await new Promise<void>((resolve) => computing.push(resolve));
      tick.signal.throwIfAborted();
      await upload(tick);
    };
    for (const until = this.cluster.now + 300_000; !isOver() && this.cluster.now < until;) {
      await this.cluster.advance(50);
      const ends = computing.splice(0);
      if (ends.length > 0) await this.cluster.skip(ends.length * ms);
      for (const end of ends) end();
    }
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
