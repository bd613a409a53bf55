/** Warns while a handler of leadership is not called or has failed, although the application counts on it (L10). */
import { Inject, Injectable } from '@nestjs/common';
import type { Cancel, Runtime } from '../../ports/runtime.js';
import { messageOf } from '../../ports/unknown-value.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import { HandlerExplorer, type EventHandler } from '../events/handler.explorer.js';
import { keyMatcher } from '../key-pattern.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { isSkippedUnlessLeader } from '../leadership/leader-only.rules.js';
import type { ElectionAcquiredEvent, LeadershipAcquiredEvent } from '../leadership/leadership-event.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { TextLogger } from '../text-logger.js';
import { OWN_EVENTS, OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../tokens.js';
import { ClusterWarnings } from '../warnings/warnings.js';
import { findSharedEvent } from '../leadership/term-reports.js';
import { WorkRetries } from '../leadership/work-retries.js';

/** Aborted work ends within this time, in milliseconds. */
const STUCK_MS = 20_000;
/** Code after the start of the application has this time to enter an election, in milliseconds. */
const ENTRY_MS = 1_000;
const LABEL = 'the warnings about handlers';

@Injectable()
export class HandlerWarnings {
  private readonly logger = new TextLogger('ClusterEvents');
  private readonly handlers: EventHandler[] = [];
  /** By the name of their election. */
  private readonly timers = new Map<string | undefined, Cancel>();
  private entryTimer: Cancel | undefined;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(WorkRetries) private readonly retries: WorkRetries,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
    @Inject(OWN_EVENTS) events: ClusterEvents,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    if (!options.leadership.candidate) return;
    explorer.inspect({
      handler: (handler) => {
        if (!/^(leadership|election)(Acquired|Lost)$/.test(handler.type)) return;
        this.handlers.push(handler);
        handler.queue.onFailure = (error, event) => this.warnOfFailure(handler.label, error, event);
        if (node.isOpen) this.reviewHandlersSoon();
      },
    });
    for (const type of ['leadershipAcquired', 'electionAcquired'] as const)
      events.subscribe(type, (event) => this.watchStart(findSharedEvent(event)), LABEL);
    events.subscribe('electionLost', ({ election }) => this.watchEnd(election), LABEL);
    node.register('handler warnings', {
      opened: () => this.reviewHandlersSoon(),
      closed: () => {
        for (const cancel of [this.entryTimer, ...this.timers.values()]) cancel?.();
        this.warnOfCleanUps();
      },
    });
  }

  /** A wait for such a handler would keep the cluster without a leader if it calls the next one, or awaits `app.close()`. */
  private warnOfCleanUps(): void {
    const running = this.handlers.filter(({ type, queue }) => type.endsWith('Lost') && queue.pending);
    for (const [label, type] of new Map(running.map((handler) => [handler.label, handler.type])))
      this.logger.warn(
        `${label} still runs although this node has closed, and the next leader has not waited for it. Save your state at the end of @OnLeadershipAcquired()${type === 'electionLost' ? ' or @OnElectionAcquired()' : ''}, after its signal has aborted`,
      );
  }

  private reviewHandlersSoon(): void {
    this.entryTimer?.();
    if (this.handlers.length > 0)
      this.entryTimer = this.runtime.background(ENTRY_MS, () =>
        this.handlers.forEach((handler) => this.reviewHandler(handler)),
      );
  }

  private reviewHandler({ type, pattern, label, method }: EventHandler): void {
    if (type === 'leadershipLost' && isSkippedUnlessLeader(method))
      this.raiseWarning(
        `${label} is skipped, because this node no longer leads when it gets that event; remove its @LeaderOnly()`,
        () => true,
      );
    // With a wildcard, the application may enter its elections as it needs them.
    if (pattern === undefined || pattern.includes('*')) return;
    this.raiseWarning(
      `${label} is never called, because this node takes no part in the election ${pattern}. Add @LeaderOnly('${pattern}') to the method that does the work, or call ClusterLeadership.election('${pattern}')`,
      () => !this.leadership.entered.has(pattern),
    );
  }

  private watchStart(event: LeadershipAcquiredEvent | ElectionAcquiredEvent): void {
    const election = 'election' in event ? event.election : undefined;
    this.reviewLater(election, () => {
      for (const handler of this.handlers)
        if (election === undefined || keyMatcher(handler.pattern)(election))
          this.raiseWarning(
            `this node leads ${election ?? 'the cluster'}, but ${handler.label} has not begun, because its earlier call still runs. Make it end on its signal. A handler of several elections must start its work without awaiting it, or have { retry: true }`,
            () =>
              (handler.queue.isWaiting(event) || this.retries.isWaiting(handler, event)) &&
              !event.signal.aborted,
          );
    });
  }

  /** The call is not repeated, because it may have done a part of its work. */
  private warnOfFailure(label: string, error: unknown, event: ClusterEvent): void {
    if (event.type !== 'leadershipAcquired' && event.type !== 'electionAcquired') return;
    const decorator =
      'election' in event
        ? '@OnElectionAcquired(pattern, { retry: true })'
        : '@OnLeadershipAcquired({ retry: true })';
    this.raiseWarning(
      `this node leads ${'election' in event ? event.election : 'the cluster'}, but ${label} has failed and is not called again in this term. Catch its errors or use ${decorator}, and call stepDown() or restart this node. The error was: ${messageOf(error)}`,
      () => !event.signal.aborted,
    );
  }

  private watchEnd(name: string): void {
    const election = this.leadership.election(name);
    this.reviewLater(name, () =>
      this.raiseWarning(
        `the election ${name} gets no new leader, because work of its last term still runs on this node. Make that work end on its signal, or restart this node`,
        () =>
          election.isWorking && !election.isLeader() && (election.leader === null || election.isLastLeader),
      ),
    );
  }

  private reviewLater(election: string | undefined, review: () => void): void {
    this.timers.get(election)?.();
    this.timers.set(election, this.runtime.background(STUCK_MS, review));
  }

  private raiseWarning(text: string, holds: () => boolean): void {
    if (holds()) this.warnings.raise('CLUSTER_JOB_BLOCKED', text, { about: text, holds });
  }
}
