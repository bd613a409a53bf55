/** Runs all processes of a day in this one, in virtual time. The same story always has the same notes. */
import { ISOLATED } from '@nest-cluster/core/internal';
import { seededRandom } from '@nest-cluster/protocol';
import { Application } from '../application/application.js';
import type { Fact, Launch, Note } from '../story/notes.js';
import type { Stage, StageProcess } from '../story/stage.js';
import { hasEngine, type Outage, type Setup } from '../story/story.js';
import { Clock } from './clock.js';
import { EngineWiring } from './engine-wiring.js';
import { EventLoop } from './event-loop.js';
import { MeshWiring } from './mesh-wiring.js';
import type { Wiring } from './wiring.js';

export class VirtualStage implements Stage {
  private readonly clock = new Clock();
  private readonly wiring: Wiring;
  private readonly applications: Application[] = [];
  private slowness = { latencyMs: 0, until: 0 };
  /** By how much the clock of each host is wrong, and those of all. */
  private readonly skews = new Map<number, number>();
  private commonSkewMs = 0;

  /** `Former` is the application as it imports the former release. */
  constructor(
    private readonly setup: Setup,
    private readonly Former = Application,
  ) {
    const random = seededRandom(setup.seed);
    const drawLatency = (): number =>
      Math.round(random() * (this.now < this.slowness.until ? this.slowness : setup).latencyMs);
    this.wiring = hasEngine(setup)
      ? new EngineWiring(this.clock, drawLatency, () => this.now + this.commonSkewMs)
      : new MeshWiring(this.clock, drawLatency, setup);
  }

  get now(): number {
    return this.clock.now;
  }

  wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(ms, resolve));
  }

  launch(launch: Launch, write: (note: Note) => void): StageProcess {
    const { pid, host } = launch;
    const random = seededRandom(this.setup.seed * 1_000 + pid);
    const loop = new EventLoop(
      this.clock,
      pid,
      random,
      () => this.now + this.commonSkewMs + (this.skews.get(host) ?? 0),
    );
    const { runtime } = loop;
    const plug = this.wiring.plugIn(loop, host);
    const note = (fact: Fact): void => void (loop.isDead || write({ at: this.now, pid, ...fact }));
    // Nest has one logger for all applications of a process.
    const log = (text: string): void => write({ type: 'log', text, at: this.now, pid: 0 });
    const sleep = (ms: number): Promise<void> => new Promise((resolve) => runtime.after(ms, resolve));
    const exit = (how: Note<'exited'>['how']): void => {
      if (loop.isDead) return;
      note({ type: 'exited', how });
      loop.isDead = true;
      plug.pull(how === 'failedStart' ? 'kill' : how);
    };
    const application = new (launch.code.isFormer ? this.Former : Application)({
      ...launch,
      now: () => this.now,
      random,
      sleep,
      note,
    });
    this.applications.push(application);
    const options = { ...plug.options, runtime, [ISOLATED]: true };
    runtime.soon(() => {
      application.open(options, log).catch((error: unknown) => {
        log(String(error));
        exit('failedStart');
      });
    });
    return {
      send: (order) => void runtime.soon(() => application.obey(order)),
      end: (how) =>
        how === 'stop' ? void runtime.soon(() => void application.close().then(() => exit(how))) : exit(how),
      block: (ms) => loop.block(ms),
      cut: (ms, isSilent) => plug.cut(ms, isSilent),
      cutLink: (ms, far) => plug.cutLink(ms, far),
      delayChanges: (ms) => plug.delayChanges?.(ms),
    };
  }

  slowDown(latencyMs: number, ms: number): void {
    this.slowness = { latencyMs, until: this.now + ms };
  }

  disturbStorage(how: Outage, ms: number): void {
    this.wiring.disturbStorage(how, ms);
  }

  stepClock(byMs: number, host?: number): void {
    if (host === undefined) this.commonSkewMs += byMs;
    else this.skews.set(host, (this.skews.get(host) ?? 0) + byMs);
  }

  cutReplica(): (() => void) | undefined {
    return this.wiring.cutReplica?.();
  }

  close(): void {
    this.clock.stop();
    for (const application of this.applications) application.clearTimers();
  }
}
