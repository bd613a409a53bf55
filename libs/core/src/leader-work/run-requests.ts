/**
 * On a follower, a direct call of a timer's method is one request to the leader, which is repeated only after a refusal (L14). It says
 * where the call comes from, so that the leader can drop what one process would not have done.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { inCleanContext } from '../support/clean-context.js';
import { pause, TIMER_MAX_MS, type Runtime } from '../support/runtime.js';
import { codeOf, isObject } from '../support/unknown-value.js';
import { watchUnheard } from '../methods/application-call.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import type { ClusterMessage } from '../messages/cluster-message.js';
import { decodeError } from '../messages/forwarded-errors.js';
import { currentOrigin, dateOrigin, type CallOrigin } from '../methods/call-origin.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { HandlerExplorer } from '../node/events/handler.explorer.js';
import { InstanceMap } from '../methods/instance-map.js';
import type { MainLeadership, TimerCalls } from '../leadership/main-leadership.js';
import { isInsideWork } from '../leadership/current-work.js';
import { electionNameOf, findLead, otherwiseOf } from '../leadership/leader-only.rules.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { declarationOf, type Declaration } from '../methods/methods.js';
import { LocalNode } from '../node/local-node.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { OWN_BUS, OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import type { NestScheduler } from '../host/nest-scheduler.js';
import { isOwnEvent } from './refusals.js';
import { nameSource, type Source } from './repeated-calls.js';
import { RunAnswers, type AnswerParts, type Cause, type RunAnswer, type RunRequest } from './run-answers.js';
import { StartRuns } from './start-runs.js';
import type { TimedMethod } from './timed-methods.js';

/** The interval at which a request looks for a leader that takes it, in milliseconds. */
const RETRY_MS = 100;
/** The longest wait of a caller for such a leader, in milliseconds. The calls that all replicas make wait as long as their node runs. */
const PATIENCE_MS = 300_000;
/** The most requests of one method that wait for a leader, and that a leader answers at once. */
const REQUESTS_MAX = 1_000;
/** Further calls of one method in the bootstrap hooks count as the last of these. */
const START_CALLS_MAX = 100;
/** These errors say that the request has not run. */
const UNSENT: readonly unknown[] = ['CLUSTER_NODE_UNKNOWN', 'CLUSTER_NO_HANDLER', 'CLUSTER_NOT_STARTED'];

interface Target {
  readonly timed: TimedMethod;
  readonly topic: string;
  readonly answers: RunAnswers;
  /** The number of calls that the bootstrap hooks have made. */
  startCalls: number;
  waiting: number;
  /** The requests of timers and listeners that wait for a leader. Later calls from the same source share them. */
  readonly shared: Map<string, Promise<void>>;
}

@Injectable()
export class RunRequests implements TimerCalls {
  private readonly targets = new InstanceMap<Map<Declaration | undefined, Target>>();
  private readonly closing = new AbortController();
  /** The labels of the decorated listeners. */
  private readonly listeners = new Set<string>();

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(StartRuns) private readonly starts: StartRuns,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    leadership.register({ runRequests: this });
    explorer.inspect({ handler: (_method, label) => void this.listeners.add(label) });
    node.register('requests for runs', {
      opened: () => events.names.endStart(),
      closed: () => this.closing.abort(),
    });
  }

  add(methods: readonly TimedMethod[], scheduler: NestScheduler): void {
    const { node, starts, runtime, bus } = this;
    const parts: AnswerParts = {
      node,
      starts,
      runtime,
      closing: this.closing.signal,
      hasSource: (source, since) => this.hasSource(source, since, scheduler),
      report: (timed, error) => this.report(timed, error),
    };
    for (const timed of methods) {
      const { instance, method, label } = timed;
      let topic = `nest-cluster:run:${label}`;
      while (bus.internals.handlers.topics.includes(topic)) topic += '+';
      const answers = new RunAnswers(timed, topic, () => this.findElection(method, label), parts);
      const target: Target = { timed, topic, answers, startCalls: 0, waiting: 0, shared: new Map() };
      this.targets.set(instance, new Map(this.targets.get(instance)).set(declarationOf(method), target));
      const answer = (message: ClusterMessage): Promise<RunAnswer> =>
        answers.answer(
          message as ClusterMessage<RunRequest | undefined>,
          node.started().plane.view().self.name,
        );
      bus.handle(topic, answer, { concurrency: REQUESTS_MAX });
    }
  }

  admitCall(instance: object, method: object, isPlain: boolean, election: NodeLeadership): boolean {
    const origin = currentOrigin();
    if (origin && 'noteWork' in origin) origin.noteWork?.(election);
    const target = isPlain && !otherwiseOf(method) ? this.findTarget(instance, method) : undefined;
    return target?.answers.admitOwnCall(this.findCause(target)) ?? true;
  }

  askForRun(instance: object, method: object, hasCaller: boolean): Promise<void> | undefined {
    const target = this.findTarget(instance, method);
    return target && this.ask(target, false, hasCaller);
  }

  /** As under Nest, `fireOnTick()` never rejects. */
  async askToFire(timed: TimedMethod): Promise<void> {
    const target = this.findTarget(timed.instance, timed.method);
    if (target) await this.ask(target, true, true).catch((error: unknown) => this.report(timed, error));
  }

  private hasSource({ kind, name, publication }: Source, since: number, scheduler: NestScheduler): boolean {
    switch (kind) {
      case 'decorated':
        return true;
      case 'listener':
        return this.listeners.has(name) || this.events.names.has(name, since);
      case 'message':
        return (
          publication !== undefined &&
          this.node.started().data.bus.publications.reachesHandler(publication, name)
        );
      default:
        return scheduler.hasHad(kind, name, since);
    }
  }

  private findTarget(instance: object, method: object): Target | undefined {
    return this.targets.get(instance)?.get(declarationOf(method));
  }

  private findElection(method: object, label: string): NodeLeadership {
    return findLead(method, this.leadership, label.replace('.super.', '.')) ?? this.leadership;
  }

  /** Counts the call if it comes from a bootstrap hook. */
  private findCause(target: Target): Cause | undefined {
    const election = this.findElection(target.timed.method, target.timed.label);
    const origin = currentOrigin();
    if (origin?.kind === 'single') return undefined;
    // The leader of this election may never come to make a call that another election or a lock has let through.
    if (origin && (origin.within ?? election) === election) {
      if (origin.kind === 'former') return { type: 'former' };
      const source = findSource(origin);
      const ageMs = Math.min(this.starts.ageMs, this.runtime.mono() - dateOrigin(origin));
      if (source) return { type: 'source', source, token: election.lastToken, ageMs };
    }
    if (this.node.isOpen || this.node.shutdown.hasBegun) return undefined;
    target.startCalls = Math.min(target.startCalls + 1, START_CALLS_MAX);
    return { type: 'start', index: target.startCalls, ageMs: this.starts.ageMs };
  }

  private ask(target: Target, fires: boolean, hasPromise: boolean): Promise<void> {
    const { isOpen, shutdown, state } = this.node;
    const election = this.findElection(target.timed.method, target.timed.label);
    const cause = this.findCause(target);
    const source = cause?.type === 'source' ? cause.source : undefined;
    const isLed = election.leader !== null && !election.isLastLeader;
    if (this.leadership.holdsWork || (source?.kind === 'decorated' && isLed)) return Promise.resolve();
    // The next leader may be waiting for these hooks or for this work, or may never come.
    const isInHook = !isOpen || (shutdown.hasBegun && state !== 'draining');
    const hasCaller = hasPromise && !isInHook && !(isInsideWork(election) && election.delaysSuccessor);
    const send = (): Promise<void> => inCleanContext(() => this.request(target, { fires, hasCaller, cause }));
    const report = (error: unknown): void => this.report(target.timed, error);
    const shared = source && target.shared.get(nameSource(source));
    const ended = shared ?? send();
    if (source && !shared && this.findLeader(target) === undefined)
      target.shared.set(nameSource(source), ended);
    if (hasCaller) return watchUnheard(ended, shared ? () => undefined : report);
    if (!shared) ended.catch(report);
    return Promise.resolve();
  }

  /** The name of the leader, if it has the method and this node may ask it. */
  private findLeader({ timed, topic }: Target): string | undefined {
    const { node, bus } = this;
    const name = this.findElection(timed.method, timed.label).leader?.name;
    const mayAsk = node.isOpen && node.running?.data.isMember === true;
    return mayAsk && name !== undefined && bus.handlersOf(topic).includes(name) ? name : undefined;
  }

  private async request(target: Target, request: RunRequest): Promise<void> {
    const { timed, topic } = target;
    const { cause } = request;
    const askedAt = this.runtime.mono();
    const deadline = cause ? Infinity : askedAt + PATIENCE_MS;
    for (;;) {
      const leader = this.findLeader(target);
      if (leader !== undefined) {
        if (cause?.type === 'source') target.shared.delete(nameSource(cause.source));
        const waitedMs = Math.ceil(this.runtime.mono() - askedAt);
        const body =
          cause && 'ageMs' in cause
            ? { ...request, cause: { ...cause, ageMs: cause.ageMs + waitedMs } }
            : request;
        const answer = await this.send(leader, topic, body);
        if (answer?.type === 'threw') throw decodeError(answer.error, []);
        if (answer?.type !== 'refused') return;
      }
      const isHopeless = this.node.shutdown.hasBegun && this.leadership.isLeavingWithoutLeader;
      if (isHopeless || this.closing.signal.aborted) {
        // The replicas that stay make such a call too.
        if (cause) return;
        throw new ClusterError(
          'CLUSTER_STOPPED',
          `${timed.label} did not run: this node leaves, and there is no leader`,
        );
      }
      if (this.runtime.mono() >= deadline || target.waiting >= REQUESTS_MAX)
        throw new ClusterError(
          'CLUSTER_NOT_LEADER',
          `${timed.label} did not run, because no leader with this method has taken its calls for too long`,
        );
      target.waiting++;
      await pause(RETRY_MS, this.closing.signal, this.runtime);
      target.waiting--;
    }
  }

  /** A leader of 0.9.0 answers with nothing when the run has begun, and refuses with an error. */
  private async send(leader: string, topic: string, body: RunRequest): Promise<RunAnswer | undefined> {
    try {
      return (await this.bus.request(leader, topic, body, { timeoutMs: TIMER_MAX_MS })) as
        RunAnswer | undefined;
    } catch (error) {
      const cause: unknown = isObject(error) && Reflect.get(error, 'cause');
      if (
        UNSENT.includes(codeOf(error)) ||
        [error, cause].some((each) => codeOf(each) === 'CLUSTER_NOT_LEADER')
      )
        return { type: 'refused' };
      // This node has left, and the leader goes on with the run.
      if (codeOf(error) === 'CLUSTER_STOPPED' && !body.hasCaller) return undefined;
      throw error;
    }
  }

  private report({ label, method }: TimedMethod, error: unknown): void {
    new TextLogger('ClusterLeadership').reportFailure(`a call of ${label} that nothing awaits failed`, error);
    this.events.emitFailure(error, 'leaderWork', label, electionNameOf(method));
  }
}

/** Undefined for an event that only this node gets. */
function findSource(origin: Exclude<CallOrigin, { kind: 'single' | 'former' }>): Source | undefined {
  switch (origin.kind) {
    case 'message':
      return {
        kind: origin.kind,
        name: origin.name,
        subject: origin.publication.topic,
        publication: origin.publication,
      };
    case 'listener':
      return isOwnEvent(origin.type) || origin.type.endsWith('Missed')
        ? undefined
        : { kind: origin.kind, name: origin.name, subject: origin.type };
    default:
      return { kind: origin.kind, name: origin.name };
  }
}
