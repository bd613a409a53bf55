/** Three whole nodes of a mesh in virtual time. Calls arrive at fixed rates, whether or not the earlier ones have ended. */
import {
  ClusterCron,
  ClusterCrons,
  ClusterError,
  ClusterModule,
  type ClusterOptions,
  type ClusterTick,
} from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { Injectable } from '@nestjs/common';
import { NarrowLinks } from './narrow-links.js';

/** By its kind: the calls of each node in a second, and the call. */
export type Load = Readonly<Record<string, readonly [number, (node: TestNode) => Promise<unknown>]>>;

interface Outcome {
  readonly count: number;
  readonly longestMs: number;
}

/** A link carries 2 MB in a second. */
const BYTES_PER_MS = 2_000;
const STEP_MS = 20;
const IDLE_MS = 30_000;

export class VirtualDay {
  private constructor(
    readonly cluster: ClusterTestingModule,
    readonly links: NarrowLinks,
    /** The times of the ticks that have run. One is due every 2 s. */
    readonly ticks: readonly number[],
  ) {}

  static async start(seed: number, roundTripMs: number, bytesPerMs = BYTES_PER_MS): Promise<VirtualDay> {
    const links = new NarrowLinks(roundTripMs, bytesPerMs);
    const ticks: number[] = [];
    @Injectable()
    class Jobs {
      @ClusterCron('*/2 * * * * *', { name: 'tick' })
      tick({ scheduledAt }: ClusterTick): void {
        ticks.push(Number(new Date(scheduledAt)));
      }
    }
    const forRoot = ClusterModule.forRoot.bind(ClusterModule);
    // The testing module chooses the transport itself.
    const spy = jest.spyOn(ClusterModule, 'forRoot').mockImplementation((options) => {
      const { transport, runtime } = options as ClusterOptions;
      if (typeof transport !== 'function' || !runtime)
        throw new Error('the day needs a mesh in virtual time');
      return forRoot({
        ...(options as ClusterOptions),
        transport: (place) => links.narrowTransport(transport(place), runtime),
      });
    });
    const cluster = await ClusterTestingModule.start({
      seed,
      options: { store: { writesMax: 500 } },
      module: (node) => ({ imports: [node], providers: [Jobs] }),
    }).finally(() => spy.mockRestore());
    return new VirtualDay(cluster, links, ticks);
  }

  get runtime(): Runtime {
    return this.cluster.node('node-1').get<Runtime>(RUNTIME);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.runtime.after(ms, resolve));
  }

  /** Resolves when all calls have ended, with their outcomes by `<kind>: <done, or the code of the error>`. */
  async offerLoad(load: Load, ms: number): Promise<ReadonlyMap<string, Outcome>> {
    const { cluster, runtime } = this;
    const outcomes = new Map<string, Outcome>();
    const calls: Promise<void>[] = [];
    const count = async (kind: string, call: Promise<unknown>): Promise<void> => {
      const since = cluster.now;
      const end = await call.then(
        () => 'done',
        (error: unknown) => (error instanceof ClusterError ? error.code : String(error)),
      );
      const { count: earlier = 0, longestMs = 0 } = outcomes.get(`${kind}: ${end}`) ?? {};
      outcomes.set(`${kind}: ${end}`, {
        count: earlier + 1,
        longestMs: Math.max(longestMs, cluster.now - since),
      });
    };
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      for (const [kind, [rate, call]] of Object.entries(load))
        for (const node of cluster.nodes)
          for (let due = (rate * STEP_MS) / 1_000 + runtime.random(); due >= 1; due--)
            calls.push(count(kind, call(node)));
      await cluster.advance(STEP_MS);
    }
    await cluster.finish(Promise.all(calls));
    return outcomes;
  }

  /** The job pauses, because its ticks would hide a growth. */
  async countIdleBytes(): Promise<number> {
    const { cluster, links } = this;
    const crons = cluster.node('node-1').get(ClusterCrons);
    await cluster.finish(crons.pause('tick'));
    await cluster.advance(1_000);
    const { bytes } = links;
    await cluster.advance(IDLE_MS);
    const idle = links.bytes - bytes;
    await cluster.finish(crons.resume('tick'));
    return idle;
  }
}
