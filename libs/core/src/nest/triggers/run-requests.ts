/** On a follower, a direct call of a timer's method asks the leader for one run (L14). Calls at the same time share it. */
import { Inject, Injectable } from '@nestjs/common';
import { inCleanContext } from '../../ports/clean-context.js';
import { inBackground, pause, type Runtime } from '../../ports/runtime.js';
import { callHandler } from '../application-call.js';
import type { ClusterBus } from '../bus/cluster-bus.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import { InstanceMap } from '../instance-map.js';
import type { ClusterLeadership, TimerCalls } from '../leadership/cluster-leadership.js';
import { electionNameOf, electionOf, mayWork } from '../leadership/leader-only.rules.js';
import type { Leadership } from '../leadership/leadership.js';
import { declarationOf, type Declaration } from '../methods.js';
import { LocalNode } from '../node/local-node.js';
import { TextLogger } from '../text-logger.js';
import { OWN_BUS, OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../tokens.js';

/** The leader gathers requests for so long before the run, in milliseconds. */
const GATHER_MS = 250;
/** A request takes about so long to reach the leader, so a run that is no older has begun at the time of its call. In milliseconds. */
const WAY_MS = 25;
/** The timeout of a request, and the delay before the next one, in milliseconds. */
const REQUEST_MS = { timeout: 5_000, delay: 250 };

/** A leader-only method of a timer or a job. */
export interface TimedMethod {
  readonly instance: object;
  readonly method: object;
  readonly label: string;
  readonly call: () => unknown;
}

interface Target extends TimedMethod {
  readonly topic: string;
  /** `again`: a further call came while a request was under way. */
  state: 'idle' | 'asking' | 'again';
  /** On the leader, resolves when the next run has begun. */
  begun?: Promise<void> | undefined;
  /** The monotonic time at which the last run on this node began, and at which the last request came. */
  ranAt?: number;
  askedAt?: number;
}

@Injectable()
export class RunRequests implements TimerCalls {
  private readonly targets = new InstanceMap<Map<Declaration | undefined, Target>>();
  private readonly closing = new AbortController();

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(OWN_EVENTS) private readonly events: ClusterEvents,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    leadership.runRequests = this;
    node.register('requests for runs', { closed: () => this.closing.abort() });
  }

  add(timed: TimedMethod): void {
    let topic = `nest-cluster:run:${timed.label}`;
    while (this.bus.handlers.topics.includes(topic)) topic += '+';
    const target: Target = { ...timed, topic, state: 'idle' };
    const { instance, method } = timed;
    this.targets.set(instance, new Map(this.targets.get(instance)).set(declarationOf(method), target));
    this.bus.handle(topic, () => this.takeRequest(target), { concurrency: 1_000 });
  }

  askForRun(instance: object, method: object): boolean {
    const target = this.targets.get(instance)?.get(declarationOf(method));
    if (target !== undefined && !this.leadership.holdsWork) void inCleanContext(() => this.ask(target));
    return target !== undefined;
  }

  noteRun(instance: object, method: object): void {
    const target = this.targets.get(instance)?.get(declarationOf(method));
    if (target !== undefined) target.ranAt = this.runtime.mono();
  }

  private findElection({ method }: Target): Leadership {
    return electionOf(method, this.leadership) ?? this.leadership;
  }

  /** Asks until some leader has begun a run. */
  private async ask(target: Target): Promise<void> {
    if (target.state !== 'idle') return void (target.state = 'again');
    const { signal } = this.closing;
    target.state = 'asking';
    // Calls of the same turn share the first request.
    await pause(0, signal, inBackground(this.runtime));
    while (!signal.aborted) {
      target.state = 'asking';
      const hasBegun = await this.request(target).then(
        () => true,
        () => false,
      );
      if (hasBegun && target.state === 'asking') break;
      if (!hasBegun) await pause(REQUEST_MS.delay, signal, inBackground(this.runtime));
    }
    target.state = 'idle';
  }

  private async request(target: Target): Promise<void> {
    const leader = this.findElection(target).leader?.name;
    if (leader === undefined || !this.bus.handlersOf(target.topic).includes(leader))
      throw new Error('no leader has the method');
    await this.bus.request(leader, target.topic, undefined, { timeoutMs: REQUEST_MS.timeout });
  }

  private takeRequest(target: Target): Promise<void> {
    target.askedAt = this.runtime.mono();
    return (target.begun ??= this.runSoon(target));
  }

  private async runSoon(target: Target): Promise<void> {
    await pause(GATHER_MS, this.closing.signal, this.runtime);
    target.begun = undefined;
    if ((target.ranAt ?? -Infinity) >= (target.askedAt ?? 0) - WAY_MS) return;
    const election = this.findElection(target);
    if (!this.node.isOpen || !mayWork(election)) throw election.refusal();
    void (async () => callHandler(target.call))().catch((error: unknown) => {
      new TextLogger('ClusterLeadership').reportFailure(
        `${target.label} failed in a run that another node has asked for`,
        error,
      );
      this.events.emitFailure(error, 'leaderWork', 'leader work', electionNameOf(target.method));
    });
  }
}
