/**
 * Tells runners about schedules that are due soon. Each schedule wakes one runner, so its cost does not grow with the cluster. A message
 * only saves time: without it, a runner finds the schedule at its next regular read.
 */
import type { Runtime } from '../../../../ports/runtime.js';
import type { ClusterBus } from '../../../bus/cluster-bus.js';
import type { Cluster } from '../../../cluster.js';
import { RESERVED_MS } from './window/reservations.js';
import type { ScheduleWindow } from './window/schedule-window.js';

const TOPIC = 'nest-cluster:schedules';
/** The body of such a message is the name of the sender, and the ids of at most `RETRIES_MAX` schedules. */
const RETRIES_TOPIC = 'nest-cluster:retries';
const RETRIES_MAX = 100;
/** This mark follows the handler in a message that only one runner gets. Nodes of version 0.4 take it for a handler that they lack. */
const ONLY_YOU = '/';
/** Time for which the causes of messages are gathered, in milliseconds. */
const GATHER_MS = 10;

export interface WakeUpParts {
  readonly window: ScheduleWindow;
  readonly bus: ClusterBus;
  readonly cluster: Cluster;
  readonly runtime: Runtime;
  readonly hasLeft: () => boolean;
  /** Returns the sorted names of the nodes that run the handler. */
  readonly listRunners: (handler: string) => readonly string[];
}

export class WakeUps {
  /** The number of runners to wake, by handler. */
  private readonly wanted = new Map<string, number>();
  /** The runner that has last got work, for the handlers that have had runners. */
  private readonly last = new Map<string, string>();
  private readonly retries = new Map<string, number>();

  constructor(private readonly parts: WakeUpParts) {
    parts.window.passOn = (handler) => {
      this.noteOwnWork(handler);
      this.wakeNext(handler);
    };
  }

  listen(): void {
    this.parts.bus.handle(RETRIES_TOPIC, ({ body }) => {
      const [from, ...ids] = Array.isArray(body) ? body.map(String) : [];
      if (from !== this.parts.cluster.self.name) for (const id of ids) this.parts.window.adoptRow(id);
    });
    this.parts.bus.handle(TOPIC, ({ body }) => {
      if (!Array.isArray(body)) return;
      if (body[1] === ONLY_YOU) this.offer(String(body[0]));
      else for (const handler of body) this.parts.window.wake(String(handler));
    });
  }

  /** This node has taken a schedule, so the other runners get the next ones. */
  noteOwnWork(handler: string): void {
    this.last.set(handler, this.parts.cluster.self.name);
  }

  wakeNext(handler: string): void {
    this.gather(handler, 1);
  }

  wakeAll(handler: string): void {
    this.gather(handler, Infinity);
  }

  /** The other runners get the id of this schedule, because its reservation hides it from their reads. */
  passRetry(id: string, delayMs: number): void {
    if (this.retries.size === 0) this.parts.runtime.background(GATHER_MS, () => this.sendRetries());
    this.retries.set(id, delayMs);
  }

  private sendRetries(): void {
    const { bus, cluster, window, hasLeft } = this.parts;
    const held = [...this.retries];
    this.retries.clear();
    if (hasLeft() || !cluster.isMember) return;
    // A dropped row comes back only after its reservation, which a shorter delay must not wait for.
    const ids = held
      .flatMap(([id, ms]) => (ms < RESERVED_MS || window.dropRow(id) ? [id] : []))
      .slice(0, RETRIES_MAX);
    if (ids.length > 0) bus.publishGathered(RETRIES_TOPIC, [cluster.self.name, ...ids]);
  }

  private gather(handler: string, count: number): void {
    if (this.wanted.size === 0) this.parts.runtime.background(GATHER_MS, () => this.sendAll());
    this.wanted.set(handler, (this.wanted.get(handler) ?? 0) + count);
  }

  private sendAll(): void {
    const { bus, cluster, window, hasLeft, listRunners } = this.parts;
    const wanted = [...this.wanted];
    this.wanted.clear();
    if (hasLeft() || !cluster.isMember) return;
    const forAll: string[] = [];
    for (const [handler, count] of wanted) {
      const runners = listRunners(handler);
      if (count <= runners.length) for (let sent = 0; sent < count; sent++) this.sendToNext(handler, runners);
      else {
        forAll.push(handler);
        if (!window.isOnlyRunner(handler)) window.offer(handler);
      }
    }
    if (forAll.length > 0) bus.publishGathered(TOPIC, forAll);
  }

  private sendToNext(handler: string, runners: readonly string[]): void {
    const { bus, cluster } = this.parts;
    const last = this.last.get(handler) ?? cluster.self.name;
    const next = runners.find((name) => name > last) ?? runners[0] ?? last;
    this.last.set(handler, next);
    if (next === cluster.self.name) this.offer(handler);
    else bus.send(next, TOPIC, [handler, ONLY_YOU]);
  }

  /** No node knows which of the others has a free slot. */
  private offer(handler: string): void {
    if (!this.parts.window.offer(handler)) this.wakeAll(handler);
  }
}
