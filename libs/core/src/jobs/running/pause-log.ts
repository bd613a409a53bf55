/** Logs the ticks that pauses have dropped, in one line for each method, because a handler may have millions of schedules. */
import { addTicks, MISSED_COUNT_MAX, type Missed } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { TextLogger } from '../../telemetry/text-logger.js';

const GATHER_MS = 5_000;

export class PauseLog {
  private readonly gathered = new Map<string, Missed & { readonly id: string; readonly isCut: boolean }>();

  constructor(private readonly runtime: Runtime) {}

  noteTicks(method: string, id: string, ticks: Missed): void {
    if (this.gathered.size === 0) this.runtime.background(GATHER_MS, () => this.writeLines());
    const known = this.gathered.get(method);
    const isCut = known?.isCut === true || ticks.count === MISSED_COUNT_MAX;
    this.gathered.set(method, { ...addTicks(known, ticks, Infinity), id, isCut });
  }

  writeLines(): void {
    for (const [method, { count, since, id, isCut }] of this.gathered) {
      const ticks = `${count}${isCut ? ' or more' : ''} ${count === 1 ? 'tick' : 'ticks'}`;
      const example = id === method ? '' : `, such as of ${id}`;
      new TextLogger('ClusterCrons').warn(
        `a pause has dropped ${ticks} of ${method} since ${new Date(since).toISOString()}${example}; call run() if that work is still needed`,
      );
    }
    this.gathered.clear();
  }
}
