/** Connects the handlers of terms. Each election has its own task or queue, so that none waits for another (L10, L12). */
import { Inject, Injectable } from '@nestjs/common';
import type { Cancel, Runtime } from '../support/runtime.js';
import { messageOf } from '../support/unknown-value.js';
import { endOf } from '../methods/application-call.js';
import { DeputyNode } from '../deputies/deputy-node.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { ClusterEvent } from '../node/events/cluster-event.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { Receiver } from '../node/events/delivery.js';
import { HandlerExplorer, type EventHandler } from '../node/events/handler.explorer.js';
import { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { endFence, runFenced } from '../leadership/current-work.js';
import { findDeputyOf, type DeputyLeadership } from '../leadership/deputy-leadership.js';
import { Task, type TaskMethod, type TermEvent } from '../leadership/task.js';
import { LocalNode } from '../node/local-node.js';
import { FailingWork } from '../owners/failing-work.js';
import { OpenedEntries } from '../owners/opened-entries.js';
import { OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import type { MainLeadership } from '../leadership/main-leadership.js';

type Loss = Extract<ClusterEvent, { readonly type: 'leadershipLost' | 'electionLost' }>;
type TermChange = TermEvent | Loss;

/** Aborted work ends within this time, in milliseconds. */
const STUCK_MS = 20_000;

/** For an election that this node has left. No lease has this token. */
const NO_TOKEN = -1;

@Injectable()
export class Tasks {
  /** The labels of the handlers of a new term of the cluster's leader. */
  private readonly starters = new Set<string>();

  constructor(
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(OWN_LEADERSHIP)
    private readonly own: Pick<
      MainLeadership,
      'createFence' | 'findElection' | 'declared' | 'departures' | 'deputyEvents'
    >,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(ClusterLeadership) leadership: Partial<Pick<ClusterLeadership, 'election'>>,
    @Inject(LeaderOffers) offers: LeaderOffers,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(OpenedEntries) opened: OpenedEntries,
    @Inject(FailingWork) private readonly failing: FailingWork,
    @Inject(DeputyNode) private readonly deputies: DeputyNode,
  ) {
    explorer.addRoute((handler) => {
      const { type, pattern, label } = handler;
      if (type === 'electionLost' || type === 'leadershipLost') return this.connectLosses(type, handler);
      if (type !== 'leadershipAcquired' && type !== 'electionAcquired') return undefined;
      // With a wildcard, the application opens or enters its elections as it needs them.
      const election = pattern?.includes('*') === false ? pattern : undefined;
      if (election !== undefined) {
        this.own.declared.add(election);
        leadership.election?.(election);
      } else if (pattern !== undefined) opened.addHandler(pattern, label);
      if (election !== undefined || type === 'leadershipAcquired') offers.offerMethod(label, election);
      if (type === 'leadershipAcquired') this.starters.add(label);
      return this.connect(
        type,
        { ...handler, around: (event, act) => this.fence(event, act) },
        handler.matches,
      );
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
      // A leaving node may still win an election, to give up its seat.
      if (this.node.hasFailed) return;
      const election = electionOf(event);
      const task: Task =
        tasks.get(election) ??
        new Task(method, this.runtime, (...failure) => {
          // A listener has no `around`, and fails only if the cluster does.
          if (method.around) this.noteFailure(task, failure[1]);
          this.reportFailure(method.label, tasks, ...failure);
        });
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
    const deputyEvents = this.own.deputyEvents.subscribe(({ deputy, event }) => {
      if (event.type === type && deputy.label === method.label) begin(event);
    });
    const departures = this.own.departures.subscribe(({ election }) => {
      const task = tasks.get(election);
      if (task === undefined || task.isRunning) return;
      timers.get(task)?.();
      timers.delete(task);
      tasks.delete(election);
    });
    return this.events.attach(type, {
      // After an early join, the event of the current term is still to come.
      deliver: (event) =>
        void (event.type === type && event.signal !== current?.signal && matches(event) && begin(event)),
      close: () => {
        departures.unsubscribe();
        deputyEvents.unsubscribe();
        timers.forEach((cancel) => cancel());
      },
    });
  }

  /** After a clean loss, the lease waits for its handlers. After any other, they would overwrite the state of the next leader (X8). */
  private fence(event: TermChange, act: () => unknown): Promise<void> | undefined {
    const name = electionOf(event);
    const election = name === undefined ? (findDeputyOf(event) ?? this.own) : this.own.findElection(name);
    const fence = election?.createFence(event.token) ?? this.own.createFence(NO_TOKEN);
    const finish = (): void => endFence(fence, false, this.runtime);
    const fail = (error: unknown): never => {
      endFence(fence, true, this.runtime);
      throw error;
    };
    try {
      const ended = runFenced(fence, () => endOf(act()));
      if (ended === undefined) finish();
      return ended?.then(finish, fail);
    } catch (error) {
      return fail(error);
    }
  }

  private connectLosses(type: Loss['type'], { matches, call, label }: EventHandler): () => void {
    const queues = new Map<string | undefined, Receiver<ClusterEvent>>();
    // The work of a term includes the handlers of its loss, so the queue is empty then.
    const departures = this.own.departures.subscribe(({ election }) => queues.delete(election));
    // Only events of this type reach the queues.
    const handle = (event: ClusterEvent): unknown => this.fence(event as Loss, () => call(event));
    const deliver = (event: ClusterEvent): void => {
      if (event.type !== type || !matches(event)) return;
      const queue = queues.getOrInsertComputed(electionOf(event), () =>
        this.events.createQueue(type, handle, label),
      );
      queue.deliver(event);
    };
    // Each method has its own term on a deputy, but the handler expects one loss for all of them.
    const begun = new Set<DeputyLeadership>();
    const deputyEvents = this.own.deputyEvents.subscribe(({ deputy, event }) => {
      if (type !== 'leadershipLost' || !this.listStarters(label).includes(deputy.label)) return;
      if (event.type === 'leadershipAcquired') return void begun.add(deputy);
      if (!begun.delete(deputy)) return;
      if (event.reason === 'steppedDown') for (const other of begun) other.endWith(deputy);
      begun.clear();
      deliver(event);
    });
    return this.events.attach(type, {
      deliver,
      close: () => {
        departures.unsubscribe();
        deputyEvents.unsubscribe();
        queues.forEach((queue) => queue.close());
      },
    });
  }

  /** The handlers whose work this handler of a loss may end: those of its class, or all if its class has none. */
  private listStarters(label: string): string[] {
    const own = [...this.starters].filter((each) => classOf(each) === classOf(label));
    return own.length > 0 ? own : [...this.starters];
  }

  private noteFailure(task: Task, event: TermEvent): void {
    const deputy = findDeputyOf(event);
    if (deputy === undefined) this.failing.noteFailure(electionOf(event), task);
    else if (task.keepsFailing) this.deputies.giveUp(deputy);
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
        holds: () => tasks.values().some(({ isFailing }) => isFailing),
      },
    );
  }
}

function electionOf(event: TermChange): string | undefined {
  return 'election' in event ? event.election : undefined;
}

function classOf(label: string): string {
  return label.slice(0, label.indexOf('.'));
}

function nameOf(event: TermEvent): string {
  return electionOf(event) ?? 'the cluster';
}
