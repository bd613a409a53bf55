/**
 * Logs once that a leader-only handler may have missed events between two leaders. A follower cannot tell when it skips one, because it
 * believes in a crashed leader until the next one is elected. So the next leader writes the line.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Runtime } from '../../ports/runtime.js';
import type { ClusterEvent, ClusterEventType } from '../events/cluster-event.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import { HandlerExplorer, type EventHandler } from '../events/handler.explorer.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { electionNameOf, isSkippedByDefault, mayWork } from '../leadership/leader-only.rules.js';
import type { Leadership } from '../leadership/leadership.js';
import { TextLogger } from '../text-logger.js';
import { OWN_EVENTS, OWN_LEADERSHIP, OWN_STORE, RUNTIME } from '../tokens.js';
import type { ClusterStore } from './cluster-store.js';

/** A crashed leader is replaced within this time, in milliseconds. */
const GAP_MS = 20_000;
/** Ephemeral and conditional entries are copied apart from the others, and may arrive this long after them. In milliseconds. */
const REPLAY_MS = 2_000;
const LABEL = 'the warning about skipped events';
const TYPES: readonly string[] = ['storeWritten', 'storeDeleted', 'nodeUp', 'groupJoined', 'groupLeft'];

interface Skip {
  readonly election: Leadership;
  readonly type: ClusterEventType;
  readonly at: number;
}

@Injectable()
export class SkippedEvents {
  private readonly logger = new TextLogger('ClusterEvents');
  /** The last skip of each handler, by its label. A method with several decorators has one label. */
  private readonly skips = new Map<string, Skip>();
  private readonly logged = new Set<string>();
  private readyAt = Infinity;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(OWN_STORE) private readonly store: ClusterStore,
    @Inject(OWN_EVENTS) events: ClusterEvents,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    explorer.inspect({ handler: (handler) => this.watchHandler(handler) });
    events.subscribe('storeReady', () => (this.readyAt = runtime.mono()), LABEL);
    events.subscribe('leadershipAcquired', () => this.logSkips(leadership), LABEL);
    events.subscribe(
      'electionAcquired',
      ({ election }) => this.logSkips(leadership.entered.get(election)),
      LABEL,
    );
  }

  private watchHandler(handler: EventHandler): void {
    const { label, method } = handler;
    if ((handler.type !== '*' && !TYPES.includes(handler.type)) || !isSkippedByDefault(method)) return;
    const name = electionNameOf(method);
    handler.intercept((event, next) => {
      const { type } = event;
      // `election(name)` would make this node a candidate, also in a test that has replaced its leadership.
      const election = name === undefined ? this.leadership : this.leadership.entered.get(name);
      if (election !== undefined && TYPES.includes(type) && !mayWork(election) && !this.isReplay(event))
        this.skips.set(label, { election, type, at: this.runtime.mono() });
      return next(event);
    });
  }

  private isReplay(event: ClusterEvent): boolean {
    if (event.type !== 'storeWritten' && event.type !== 'storeDeleted') return false;
    if (!this.store.ready) return true;
    const isEarly = event.type === 'storeWritten' && this.runtime.mono() < this.readyAt + REPLAY_MS;
    return isEarly && this.store.keySpace.owner(event.key) !== 'plain';
  }

  private logSkips(acquired: Leadership | undefined): void {
    for (const [label, { election, type, at }] of this.skips) {
      if (election !== acquired || this.runtime.mono() > at + GAP_MS || this.logged.has(label)) continue;
      this.logged.add(label);
      this.logger.warn(
        `${label} has skipped ${type} events just before this node became the leader, and perhaps no leader has handled them. Read the current state in ${election === this.leadership ? '@OnLeadershipAcquired()' : '@OnElectionAcquired()'}, and pass { otherwise: 'skip' } to @LeaderOnly() to silence this line`,
      );
    }
  }
}
