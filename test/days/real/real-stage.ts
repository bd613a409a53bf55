/** Runs a day with real processes on a real server. */
import { fork, type ChildProcess } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import type { Launch, Note } from '../story/notes.js';
import type { Stage, StageProcess } from '../story/stage.js';
import type { Outage, Setup } from '../story/story.js';
import { DelayingProxy } from './delaying-proxy.js';

export interface Venue {
  /** The compiled `node.ts`. */
  readonly program: string;
  readonly server: { readonly port: number; kill(): Promise<void>; start(): Promise<void> };
  readonly urlAt: (port: number) => string;
}

/** The server learns so much later that a process has vanished. */
const KEEPALIVE_MS = 60_000;

export class RealStage implements Stage {
  private readonly children = new Map<DelayingProxy, Promise<ChildProcess>>();
  private slowness = { latencyMs: 0, until: 0 };
  private restarts = Promise.resolve();

  constructor(
    private readonly setup: Setup,
    private readonly venue: Venue,
  ) {}

  get now(): number {
    return Date.now();
  }

  wait(ms: number): Promise<void> {
    return pause(ms);
  }

  launch(launch: Launch, write: (note: Note) => void): StageProcess {
    const { program, server, urlAt } = this.venue;
    const line = new DelayingProxy(
      server.port,
      () => Math.random() * (this.now < this.slowness.until ? this.slowness : this.setup).latencyMs,
    );
    let ending: Note<'exited'>['how'] = 'failedStart';
    let blocks = 0;
    const child = line.listen().then((port) =>
      fork(program, [JSON.stringify(launch)], { env: { CLUSTER_ENGINE: urlAt(port) }, execArgv: [] })
        .on('message', write)
        .on('close', () => write({ type: 'exited', how: ending, at: this.now, pid: launch.pid })),
    );
    const signal = (name: NodeJS.Signals): void => void child.then((process) => process.kill(name));
    this.children.set(line, child);
    return {
      // An order for a process that has just ended is lost, like a request.
      send: (order) => void child.then((process) => process.send(order, () => undefined)),
      end: (how) => {
        ending = how;
        if (how === 'vanish') line.cut(KEEPALIVE_MS, true);
        signal(how === 'stop' ? 'SIGTERM' : 'SIGKILL');
      },
      block: (ms) => {
        blocks++;
        signal('SIGSTOP');
        setTimeout(() => --blocks === 0 && signal('SIGCONT'), ms);
      },
      cut: (ms, isSilent) => line.cut(ms, isSilent),
      // The proxy cannot tell events from answers.
      cutLink: (ms) => line.cut(ms, true),
      delayChanges: () => undefined,
    };
  }

  slowDown(latencyMs: number, ms: number): void {
    this.slowness = { latencyMs, until: this.now + ms };
  }

  /** The disk of the server is that of the test, so a stall stands in for a full one. */
  disturbStorage(how: Outage, ms: number): void {
    if (how !== 'restart') return this.children.forEach((_, line) => line.cut(ms, true));
    const over = pause(ms);
    this.restarts = this.restarts.then(async () => {
      await Promise.all([this.venue.server.kill(), over]);
      await this.venue.server.start();
    });
  }

  async close(): Promise<void> {
    for (const [line, child] of this.children) {
      (await child).removeAllListeners('close').kill('SIGKILL');
      line.close();
    }
    await this.restarts;
  }
}
