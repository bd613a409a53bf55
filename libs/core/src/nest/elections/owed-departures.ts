/**
 * A handler of `nodeDown` with `@LeaderOnly()` would miss the end of the leader, and all that ends with it (L11). So the leader announces
 * each departure that it has seen. The other nodes keep their event until then, and hand it to such handlers if they come to lead.
 */
import { Inject, Injectable } from '@nestjs/common';
import { EphemeralEntries, type EphemeralSpace } from '../../planes/index.js';
import type { Cancel, Runtime } from '../../ports/runtime.js';
import type { NodeDownEvent } from '../events/cluster-event.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import { HandlerExplorer, type EventHandler } from '../events/handler.explorer.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { electionOf, isLeaderOnly, mayWork } from '../leadership/leader-only.rules.js';
import type { Leadership } from '../leadership/leadership.js';
import { NamedLeadership } from '../leadership/named-leadership.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../tokens.js';

/** All nodes notice a departure within this time, and the lease of a dead leader ends. In milliseconds. */
const KEPT_MS = 120_000;
const KEPT_MAX = 256;
const LABEL = 'the departures for the next leader';

/** `announced`: by this node. `reported`: by another one. */
type Departure =
  | { readonly type: 'announced' | 'reported' }
  | { readonly type: 'owed'; readonly election: Leadership; readonly event: NodeDownEvent };

@Injectable()
export class OwedDepartures {
  private readonly handlers = new Map<Leadership, EventHandler[]>();
  private readonly departures = new Map<string, Departure & { readonly timer: Cancel }>();
  private readonly space: EphemeralSpace;

  constructor(
    @Inject(OWN_LEADERSHIP) leadership: ClusterLeadership,
    @Inject(OWN_EVENTS) events: ClusterEvents,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.space = entries.space('departures', {
      written: ({ key }) => {
        if (this.departures.get(key)?.type !== 'announced') this.keep(key, { type: 'reported' });
      },
      deleted: () => undefined,
    });
    explorer.inspect({
      handler: (handler) => {
        if ((handler.type !== 'nodeDown' && handler.type !== '*') || !isLeaderOnly(handler.method)) return;
        const election = electionOf(handler.method, leadership) ?? leadership;
        this.handlers.set(election, [...(this.handlers.get(election) ?? []), handler]);
      },
    });
    events.subscribe('nodeDown', (event) => this.noteDeparture(event), LABEL);
    events.subscribe(
      'nodeUp',
      (event) => {
        for (const election of this.handlers.keys()) this.forget(keyOf(election, event));
      },
      LABEL,
    );
    for (const type of ['leadershipAcquired', 'electionAcquired'] as const)
      events.subscribe(type, () => this.deliverOwed(), LABEL);
    node.register('departures', {
      release: () => {
        for (const key of this.departures.keys()) this.forget(key);
      },
    });
  }

  private noteDeparture(event: NodeDownEvent): void {
    for (const election of this.handlers.keys()) {
      const key = keyOf(election, event);
      if (mayWork(election)) this.announce(key);
      else if (!this.departures.has(key)) this.keep(key, { type: 'owed', election, event });
    }
  }

  private deliverOwed(): void {
    for (const [key, departure] of this.departures) {
      if (departure.type !== 'owed' || !mayWork(departure.election)) continue;
      this.announce(key);
      for (const { queue } of this.handlers.get(departure.election) ?? [])
        if (!queue.isWaiting(departure.event)) queue.deliver(departure.event);
    }
  }

  private announce(key: string): void {
    this.keep(key, { type: 'announced' });
    void attempt('announce a departure', () => this.space.write(key, null));
  }

  private keep(key: string, departure: Departure): void {
    const { departures } = this;
    departures.get(key)?.timer();
    // A leader without such a handler announces nothing, and neither does one of 0.3.0.
    const timer = this.runtime.background(KEPT_MS, () =>
      departure.type === 'owed' && departure.election.leader === null
        ? this.keep(key, departure)
        : this.forget(key),
    );
    departures.set(key, { ...departure, timer });
    const [oldest] = departures.keys();
    if (oldest !== undefined && departures.size > KEPT_MAX) this.forget(oldest);
  }

  private forget(key: string): void {
    const departure = this.departures.get(key);
    this.departures.delete(key);
    departure?.timer();
    if (departure?.type === 'announced') void attempt('withdraw a departure', () => this.space.delete(key));
  }
}

function keyOf(election: Leadership, { node }: Pick<NodeDownEvent, 'node'>): string {
  return election instanceof NamedLeadership ? `${node.incarnation} ${election.election}` : node.incarnation;
}
