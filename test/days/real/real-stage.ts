/** Runs a day with real processes. */
import type { ChildProcess } from 'node:child_process';
import type { Sides } from '../story/mesh-story.js';
import type { Launch, Note } from '../story/notes.js';
import type { Stage, StageProcess } from '../story/stage.js';
import type { Outage } from '../story/story.js';
import type { Wiring } from './wiring.js';

export class RealStage implements Stage {
  private readonly children: Promise<ChildProcess>[] = [];
  private readonly timers = new Set<NodeJS.Timeout>();

  /** `findProgram` returns the path of the compiled `node.ts` for that process. */
  constructor(
    private readonly wiring: Wiring,
    private readonly findProgram: (launch: Launch) => string,
  ) {}

  get now(): number {
    return Date.now();
  }

  wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(void this.timers.delete(timer)), ms);
      this.timers.add(timer);
    });
  }

  launch(launch: Launch, write: (note: Note) => void): StageProcess {
    const plug = this.wiring.plugIn(this.findProgram(launch), launch);
    let ending: Note<'exited'>['how'] = 'failedStart';
    let blocks = 0;
    // A busy test hears of a kill so late that the successor may have begun by then.
    let [killedAt, notedAt] = [Infinity, 0];
    const child = plug.child.then((process) =>
      process
        .on('message', (note: Note) => {
          notedAt = note.at;
          write(note);
        })
        .on('close', () => {
          const at = Math.min(this.now, Math.max(killedAt, notedAt));
          write({ type: 'exited', how: ending, at, pid: launch.pid });
        }),
    );
    const signal = (name: NodeJS.Signals): void => void child.then((process) => process.kill(name));
    this.children.push(child);
    return {
      // An order for a process that has just ended is lost, like a request.
      send: (order) => void child.then((process) => process.send(order, () => undefined)),
      end: (how) => {
        ending = how;
        plug.pull(how);
        if (how !== 'stop') killedAt = Math.min(killedAt, this.now);
        signal(how === 'stop' ? 'SIGTERM' : 'SIGKILL');
      },
      block: (ms) => {
        blocks++;
        signal('SIGSTOP');
        void this.wait(ms).then(() => --blocks === 0 && signal('SIGCONT'));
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

  split(sides: Sides): void {
    if (!this.wiring.split) throw new Error('only a mesh can be split');
    this.wiring.split(sides);
  }

  async close(): Promise<void> {
    for (const timer of this.timers) clearTimeout(timer);
    for (const child of this.children) (await child).removeAllListeners('close').kill('SIGKILL');
    await this.wiring.close();
  }
}
