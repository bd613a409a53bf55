/** Connects the handlers of terms. Each election has its own task or queue, so that none waits for another (L10, L12). */
import { Inject, Injectable } from '@nestjs/common';
import type { Cancel, Runtime } from '../../ports/runtime.js';
import { messageOf } from '../../ports/unknown-value.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import type { Receiver } from '../events/delivery.js';
import { HandlerExplorer, type EventHandler } from '../events/handler.explorer.js';
import { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { Task, type TaskMethod, type TermEvent } from '../leadership/task.js';
import { OWN_EVENTS, RUNTIME } from '../tokens.js';
import { ClusterWarnings } from '../warnings/warnings.js';

/** Aborted work ends within this time, in milliseconds. */
const STUCK_MS = 20_000;

@Injectable()
export class Tasks {
  constructor(
    @Inject(OWN_EVENTS) private readonly events: ClusterEvents,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(ClusterLeadership) leadership: Partial<Pick<ClusterLeadership, 'election'>>,
    @Inject(LeaderOffers) offers: LeaderOffers,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
  ) {
    explorer.addRoute((handler) => {
      const { type, pattern, label } = handler;
      if (type === 'electionLost') return this.connectLosses(handler);
      if (type !== 'leadershipAcquired' && type !== 'electionAcquired') return undefined;
      // With a wildcard, the application enters its elections as it needs them.
      const election = pattern?.includes('*') === false ? pattern : undefined;
      if (election !== undefined) leadership.election?.(election);
      if (election !== undefined || type === 'leadershipAcquired') offers.offerMethod(label, election);
      return this.connect(type, handler, handler.matches);
    });
  }

  /** Calls the method in each term that matches, and in the `current` one. Returns a function that ends that. */
  connect(
    type: TermEvent['type'],
    method: TaskMethod,
    matches: (event: TermEvent) => boolean,
    current?: TermEvent,
  ): () => void {
    const tasks = new Map<string | undefined, Task>();
    const timers = new Map<Task, Cancel>();
    const begin = (event: TermEvent): void => {
      const election = electionOf(event);
      const task =
        tasks.get(election) ??
        new Task(method, this.runtime, (...failure) => this.reportFailure(method.label, tasks, ...failure));
      tasks.set(election, task);
      void task.begin(event);
      timers.get(task)?.();
      if (task.isWaiting)
        timers.set(
          task,
          this.runtime.background(STUCK_MS, () => this.warnOfWait(method.label, task, event)),
        );
    };
    if (current) begin(current);
    return this.events.attach(type, {
      deliver: (event) => void (event.type === type && matches(event) && begin(event)),
      close: () => timers.forEach((cancel) => cancel()),
    });
  }

  private connectLosses({ matches, call, label }: EventHandler): () => void {
    const queues = new Map<string, Receiver<ClusterEvent>>();
    return this.events.attach('electionLost', {
      deliver: (event) => {
        if (event.type !== 'electionLost' || !matches(event)) return;
        const queue = queues.get(event.election) ?? this.events.createQueue(event.type, call, label);
        queues.set(event.election, queue);
        queue.deliver(event);
      },
      close: () => queues.forEach((queue) => queue.close()),
    });
  }

  private warnOfWait(label: string, task: Task, event: TermEvent): void {
    const text = `this node leads ${nameOf(event)}, but ${label} has not begun, because its earlier call still runs. Make it end on its signal`;
    if (task.isWaiting)
      this.warnings.raise('CLUSTER_JOB_BLOCKED', text, { about: text, holds: () => task.isWaiting });
  }

  private reportFailure(
    label: string,
    tasks: ReadonlyMap<string | undefined, Task>,
    error: unknown,
    event: TermEvent,
    delayMs: number,
  ): void {
    const led = nameOf(event);
    const isLast = delayMs === Infinity;
    const next = event.signal.aborted
      ? ` after its term as the leader of ${led}`
      : isLast
        ? ''
        : ` and is called again in ${delayMs / 1_000} s if this node still leads ${led}`;
    this.events.reportFailure(label, error, event, event.type + next);
    if (!tasks.get(electionOf(event))?.isFailing) return;
    const problem = isLast
      ? 'has failed and is not called again in this term. Remove its { retry: false }, or call stepDown()'
      : 'has kept failing for a minute or more. It is still called again, so remove the cause';
    // A handler has one warning for all its elections, because hundreds would push out the other warnings of this node.
    this.warnings.raise(
      'CLUSTER_JOB_BLOCKED',
      `this node leads ${led}, but ${label} ${problem}. The last error was: ${messageOf(error)}`,
      {
        about: `${label} ${event.type}`,
        holds: () => [...tasks.values()].some(({ isFailing }) => isFailing),
      },
    );
  }
}

function electionOf(event: TermEvent): string | undefined {
  return 'election' in event ? event.election : undefined;
}

function nameOf(event: TermEvent): string {
  return electionOf(event) ?? 'the cluster';
}
