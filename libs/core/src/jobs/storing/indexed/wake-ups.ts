/**
 * Tells runners about schedules that are due soon. Each schedule wakes one runner, so its cost does not grow with the cluster. A message
 * only saves time: without it, a runner finds the schedule at its next regular read.
 */
import type { Runtime } from '../../../support/runtime.js';
import type { ScheduleRow } from '../../../backend/schedule-index.js';
import type { ClusterBus } from '../../../messages/cluster-bus.js';
import type { Cluster } from '../../../membership/cluster.js';
import { RESERVED_MS } from './window/reservations.js';
import { Arrivals, REVISIONS_MAX } from './arrivals.js';
import type { ScheduleWindow } from './window/schedule-window.js';

const TOPIC = 'nest-cluster:schedules';
/** The body of such a message is the name of the sender, and the ids of at most `RETRIES_MAX` schedules. */
const RETRIES_TOPIC = 'nest-cluster:retries';
const RETRIES_MAX = 100;
/** The body of such a message is a `LoneRow`, which saves its runner a read. The claim still decides. Nodes of 0.9.0 have no such handler. */
const ROW_TOPIC = 'nest-cluster:schedule';
/** A larger row would not fit into one notification of PostgreSQL. */
const ROW_BYTES_MAX = 4_096;
/**
 * This mark follows the handler in a message that only one runner gets. It may be
 * followed by whether some schedules are committed, and by their revisions.
 */
const ONLY_YOU = '/';
/** Time for which the causes of messages are gathered after a message, in milliseconds. */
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

interface Written {
  readonly id: string;
  readonly row: ScheduleRow;
}

type LoneRow = readonly [id: string, revision: number, dueAt: number, bytes: Uint8Array];

interface Causes {
  /** The number of runners to wake. */
  count: number;
  /** The last written schedule. */
  written?: Written | undefined;
  /** The latest revisions that open transactions have written. */
  readonly uncommitted: number[];
}

export class WakeUps {
  private readonly wanted = new Map<string, Causes>();
  readonly arrivals: Arrivals;
  private sentAt = -Infinity;
  /** The runner that has last got work, for the handlers that have had runners. */
  private readonly last = new Map<string, string>();
  private readonly retries = new Map<string, number>();

  constructor(private readonly parts: WakeUpParts) {
    this.arrivals = new Arrivals(parts, (handler) => this.wakeAll(handler));
  }

  /** A read has left schedules of this handler for another runner. */
  passOn(handler: string): void {
    this.noteOwnWork(handler);
    this.wakeNext(handler);
  }

  listen(): void {
    this.parts.bus.handle(RETRIES_TOPIC, ({ body }) => {
      const [from, ...ids] = Array.isArray(body) ? body.map(String) : [];
      if (from !== this.parts.cluster.self.name) for (const id of ids) this.parts.window.adoptRow(id);
    });
    this.parts.bus.handle(ROW_TOPIC, ({ body }) => void this.takeRow(body as LoneRow));
    this.parts.bus.handle(TOPIC, ({ body }) => {
      if (!Array.isArray(body)) return;
      if (body[1] === ONLY_YOU) this.offer(String(body[0]), body.slice(3).map(Number), body[2] === true);
      else for (const handler of body) this.parts.window.wake(String(handler));
    });
  }

  /** This node has taken a schedule, so the other runners get the next ones. */
  noteOwnWork(handler: string): void {
    this.last.set(handler, this.parts.cluster.self.name);
  }

  wakeNext(handler: string, written?: Written): void {
    this.gather(handler, 1).written = written;
  }

  /** One runner looks out for the commit, and passes on the other runners' parts of a batch. */
  wakeForCommit(handler: string, revision: number): void {
    const { uncommitted } = this.gather(handler, 0);
    if (uncommitted.push(revision) > REVISIONS_MAX) uncommitted.shift();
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
    if (ids.length > 0) bus.internals.publishGathered(RETRIES_TOPIC, [cluster.self.name, ...ids]);
  }

  private gather(handler: string, count: number): Causes {
    const { runtime } = this.parts;
    if (this.wanted.size === 0) {
      const waitMs = this.sentAt + GATHER_MS - runtime.mono();
      if (waitMs > 0) runtime.background(waitMs, () => this.sendAll());
      else runtime.soon(() => this.sendAll());
    }
    const causes = this.wanted.get(handler) ?? { count: 0, uncommitted: [] };
    causes.count += count;
    this.wanted.set(handler, causes);
    return causes;
  }

  private sendAll(): void {
    const { bus, cluster, window, hasLeft, listRunners, runtime } = this.parts;
    this.sentAt = runtime.mono();
    const wanted = [...this.wanted];
    this.wanted.clear();
    if (hasLeft() || !cluster.isMember) return;
    const forAll: string[] = [];
    for (const [handler, { count, written, uncommitted }] of wanted) {
      const runners = listRunners(handler);
      if (uncommitted.length > 0 && runners.length > 0) this.sendToNext(handler, runners, uncommitted, false);
      const lone = count === 1 ? written : undefined;
      if (count <= runners.length)
        for (let sent = 0; sent < count; sent++)
          this.sendToNext(handler, runners, lone ? [lone.row.revision] : [], true, lone);
      else {
        forAll.push(handler);
        if (!window.isOnlyRunner(handler)) window.offer(handler);
      }
    }
    if (forAll.length > 0) bus.internals.publishGathered(TOPIC, forAll);
  }

  private sendToNext(
    handler: string,
    runners: readonly string[],
    revisions: readonly number[],
    isCommitted: boolean,
    lone?: Written,
  ): void {
    const { bus, cluster } = this.parts;
    const last = this.last.get(handler) ?? cluster.self.name;
    const next = runners.find((name) => name > last) ?? runners[0] ?? last;
    this.last.set(handler, next);
    if (next === cluster.self.name) this.offer(handler, revisions, isCommitted);
    else if (lone && fitsIntoMessage(lone.row) && bus.handlersOf(ROW_TOPIC).includes(next))
      bus.send(next, ROW_TOPIC, [
        lone.id,
        lone.row.revision,
        lone.row.dueAt,
        lone.row.bytes,
      ] satisfies LoneRow);
    else bus.send(next, TOPIC, [handler, ONLY_YOU, isCommitted, ...revisions]);
  }

  /** A schedule that is still searched for may be earlier, so this one is then read with it. */
  private async takeRow([id, revision, dueAt, bytes]: LoneRow): Promise<void> {
    const { window, hasLeft } = this.parts;
    const handler = id.slice(0, id.indexOf('/'));
    const isTaken =
      !this.arrivals.isSearching(handler) && (await window.takeRow({ id, revision, bytes }, dueAt));
    if (!isTaken && !hasLeft()) this.offer(handler, [revision], true);
  }

  /** No node knows which of the others has a free slot. */
  private offer(handler: string, revisions: readonly number[], isCommitted: boolean): void {
    if (revisions.length > 0 && this.arrivals.expect(handler, revisions, isCommitted)) return;
    if (!this.parts.window.offer(handler)) this.wakeAll(handler);
  }
}

function fitsIntoMessage({ state, bytes }: ScheduleRow): boolean {
  return state === 'waiting' && bytes.length <= ROW_BYTES_MAX;
}
