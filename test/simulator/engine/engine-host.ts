/** The clocks, timers and sockets of one simulated process. While it is frozen, its timers and the answers of the engine wait. */
import type { EngineConnection } from '@nest-cluster/core';
import type { Runtime } from '@nest-cluster/core/internal';
import { CLOCK_DRIFT, type Random } from '@nest-cluster/protocol';
import { HaltingClock } from '../leases/halting-clock.js';
import type { Job, Scheduler } from '../scheduler.js';

const WALL_SPREAD_MS = 4_000;

export class EngineHost {
  readonly runtime: Runtime;
  readonly clock: HaltingClock;
  isDead = false;
  /** What the process does in its `exit` event. */
  readonly wills = new Set<() => void>();
  private readonly waiting: Job[] = [];

  constructor(
    private readonly scheduler: Scheduler,
    random: Random,
  ) {
    const clock = new HaltingClock(
      1 + (2 * random() - 1) * CLOCK_DRIFT,
      scheduler.now,
      random,
      WALL_SPREAD_MS,
    );
    this.clock = clock;
    const after: Runtime['after'] = (ms, act) => {
      let isCancelled = false;
      scheduler.in(ms / clock.rate, () => isCancelled || this.runJob(() => isCancelled || act()));
      return () => void (isCancelled = true);
    };
    this.runtime = {
      clocks: () => clock.read(scheduler.now),
      mono: () => clock.read(scheduler.now).mono,
      wall: () => clock.read(scheduler.now).wall,
      random,
      id: () => `${random()}-${random()}`,
      after,
      background: after,
      every: (ms, act) => {
        const again = (): void => {
          cancel = after(ms, again);
          act();
        };
        let cancel = after(ms, again);
        return () => cancel();
      },
      soon: (act) => after(0.01, act),
      turnEnd: (act) => void after(0, act),
      atExit: (act) => {
        this.wills.add(act);
        return () => void this.wills.delete(act);
      },
    };
  }

  resume(): void {
    this.clock.resume(this.scheduler.now);
    for (const job of this.waiting.splice(0)) this.scheduler.in(0, () => this.runJob(job));
  }

  /** Passes all results and callbacks through this process. `hasEras`: false for an engine like etcd. */
  wrapConnection(connection: EngineConnection, hasEras: boolean): EngineConnection {
    const { lease, sessions, pubSub, lookout } = connection;
    return {
      ...connection,
      lease: { ...lease, register: (name) => this.wrapCalls(lease.register(name), true) },
      sessions: this.wrapCalls(sessions, true),
      pubSub: this.wrapCalls(pubSub, true),
      ...(lookout && { lookout: this.wrapCalls(lookout, true) }),
      space: (name) => this.wrapCalls(connection.space(name), hasEras),
    };
  }

  private wrapCalls<Part extends object>(part: Part, hasEras: boolean): Part {
    const delay = (given: unknown): unknown =>
      typeof given === 'function' ? (...args: unknown[]) => this.runJob(() => given(...args)) : given;
    const wrap = (method: unknown): unknown =>
      typeof method !== 'function'
        ? method
        : async (...args: unknown[]): Promise<unknown> => {
            try {
              const result: unknown = await method(...args.map(delay));
              return hasEras || typeof result !== 'object' ? result : { ...result, era: undefined };
            } finally {
              await new Promise<void>((resolve) => this.runJob(resolve));
            }
          };
    return Object.fromEntries(Object.entries(part).map(([name, method]) => [name, wrap(method)])) as Part;
  }

  private runJob(job: Job): void {
    if (this.isDead) return;
    if (this.clock.isHalted) this.waiting.push(job);
    else job();
  }
}
