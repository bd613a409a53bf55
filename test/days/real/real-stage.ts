/** Runs a day with real processes. */
import type { ChildProcess } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import type { Launch, Note } from '../story/notes.js';
import type { Stage, StageProcess } from '../story/stage.js';
import type { Outage } from '../story/story.js';
import type { Wiring } from './wiring.js';

export class RealStage implements Stage {
  private readonly children: Promise<ChildProcess>[] = [];

  /** `findProgram` returns the path of the compiled `node.ts` for that process. */
  constructor(
    private readonly wiring: Wiring,
    private readonly findProgram: (launch: Launch) => string,
  ) {}

  get now(): number {
    return Date.now();
  }

  wait(ms: number): Promise<void> {
    return pause(ms);
  }

  launch(launch: Launch, write: (note: Note) => void): StageProcess {
    const plug = this.wiring.plugIn(this.findProgram(launch), launch);
    let ending: Note<'exited'>['how'] = 'failedStart';
    let blocks = 0;
    const child = plug.child.then((process) =>
      process
        .on('message', write)
        .on('close', () => write({ type: 'exited', how: ending, at: this.now, pid: launch.pid })),
    );
    const signal = (name: NodeJS.Signals): void => void child.then((process) => process.kill(name));
    this.children.push(child);
    return {
      // An order for a process that has just ended is lost, like a request.
      send: (order) => void child.then((process) => process.send(order, () => undefined)),
      end: (how) => {
        ending = how;
        plug.pull(how);
        signal(how === 'stop' ? 'SIGTERM' : 'SIGKILL');
      },
      block: (ms) => {
        blocks++;
        signal('SIGSTOP');
        setTimeout(() => --blocks === 0 && signal('SIGCONT'), ms);
      },
      cut: (ms, isSilent) => plug.cut(ms, isSilent),
      cutLink: (ms, host) => plug.cutLink(ms, host),
      delayChanges: () => undefined,
    };
  }

  slowDown(latencyMs: number, ms: number): void {
    this.wiring.slowDown(latencyMs, ms);
  }

  disturbStorage(how: Outage, ms: number): void {
    this.wiring.disturbStorage(how, ms);
  }

  async close(): Promise<void> {
    for (const child of this.children) (await child).removeAllListeners('close').kill('SIGKILL');
    await this.wiring.close();
  }
}
