/** Brings the events of this node to the backlogs of the leader-only listeners (L11). */
import { Inject, Injectable } from '@nestjs/common';
import type { Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { ClusterEvent } from '../node/events/cluster-event.js';
import type { EventDispatcher, ListenedType } from '../node/events/event-dispatcher.js';
import { HandlerExplorer, type EventHandler } from '../node/events/handler.explorer.js';
import { ClusterLeadership, unwrapLeadership } from '../leadership/cluster-leadership.js';
import {
  electionNameOf,
  followLead,
  isLeaderOnly,
  mayWork,
  otherwiseOf,
  type Elected,
} from '../leadership/leader-only.rules.js';
import { ElectionAcquiredEvent, LeadershipAcquiredEvent } from '../leadership/leadership-event.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import type { TermEvent } from '../leadership/task.js';
import { LocalNode } from '../node/local-node.js';
import type { ApplicationChange } from '../backend/store-provider.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { PatternIndex } from '../support/pattern-index.js';
import { ChangeReporter } from '../store/change-reporter.js';
import { StoreAccess } from '../store/store-access.js';
import { OWN_BUS, OWN_EVENTS, OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { nameListener } from './backlog-exchange.js';
import { Listener, type ListenerParts } from './listener.js';
import { Positions } from './positions.js';
import { isOwnEvent } from './refusals.js';
import { Subjects, type SharedChange } from './subjects.js';
import { Tasks } from './tasks.js';

const WRITES: readonly string[] = ['storeWritten', 'storeDeleted'];
/** The end of a node or a member is known only together with its return. */
const PAIRS: readonly (readonly ListenedType[])[] = [
  ['nodeUp', 'nodeDown'],
  ['groupJoined', 'groupLeft'],
];
const LABEL = 'the leader-only listeners';

@Injectable()
export class Listeners {
  /** The listeners that follow the store. */
  private readonly byPattern = new PatternIndex<Listener>();
  /** By a name that is the same on all nodes. */
  private readonly byName = new Map<string, Listener>();
  private readonly followed = new Set<string>();
  private readonly parts: ListenerParts;
  private hasCopy = false;

  constructor(
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(OWN_LEADERSHIP) private readonly leadership: Elected,
    @Inject(ChangeReporter) private readonly changes: ChangeReporter,
    @Inject(Tasks) private readonly tasks: Tasks,
    @Inject(Subjects) private readonly subjects: Subjects,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(ClusterLeadership) offered: Readonly<ClusterLeadership>,
    @Inject(StoreAccess) store: StoreAccess,
    @Inject(OWN_BUS) bus: ClusterBus,
    @Inject(LeaderOffers) offers: LeaderOffers,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(Positions) positions: Positions,
    @Inject(ClusterClock) clock: ClusterClock,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
    @Inject(RUNTIME) runtime: Runtime,
  ) {
    const { bodyBytesMax } = options.bus;
    const listDeputies = (): string[] => leadership.deputation?.listDeputies() ?? [];
    this.parts = {
      listDeputies,
      bus,
      subjects,
      offers,
      node,
      runtime,
      bodyBytesMax,
      events,
      positions,
      clock,
      store,
    };
    // Under a fake, the method itself asks that whether it leads.
    if (unwrapLeadership(offered) === leadership) explorer.addRoute((handler) => this.route(handler));
    events.subscribe('storeReady', () => this.noteCopy(), LABEL);
    for (const type of ['leaderChanged', 'electionChanged'] as const)
      events.subscribe(type, () => this.byName.forEach((listener) => listener.noteLeader()), LABEL);
    let incarnations = 0;
    node.register('leader-only listeners', {
      connect: () => incarnations++ > 0 && this.byName.forEach((listener) => listener.enterAgain()),
      drain: (timeoutMs) => Promise.all(Array.from(this.byName.values(), (each) => each.drain(timeoutMs))),
      handOver: (timeoutMs) => this.byName.forEach((listener) => listener.beginHandover(timeoutMs)),
      settle: (timeoutMs) =>
        Promise.all(Array.from(this.byName.values(), (each) => each.endHandover(timeoutMs))),
      closed: () => this.byName.forEach((listener) => listener.close()),
    });
  }

  private route(handler: EventHandler): (() => void) | undefined {
    const { type, method } = handler;
    const isShared = type === '*' || WRITES.includes(type) || PAIRS.some((pair) => pair.includes(type));
    if (!isLeaderOnly(method) || isOwnEvent(type) || (!isShared && otherwiseOf(method))) return undefined;
    const listener = this.findListener(handler);
    listener.addHandler(handler);
    if (type === '*' || WRITES.includes(type)) this.byPattern.add(handler.pattern, listener);
    if (type === '*' || WRITES.includes(type))
      this.followOnce('store', () => this.changes.followChanges((change) => this.shareWrite(change)));
    for (const each of PAIRS.filter((pair) => type === '*' || pair.includes(type)).flat())
      this.followOnce(each, () =>
        this.events.subscribe(each, (event) => this.share(this.subjects.describeEvent(event)), LABEL),
      );
    const deliver = (event: ClusterEvent): void => {
      if (!WRITES.includes(event.type) && !this.subjects.pack(event)) listener.takeView(event);
    };
    if (type === '*' || !isShared) this.events.attach(type, { deliver, close: () => undefined });
    // A backlog may be needed until its node leaves, and no term outlasts the modules of the application.
    return () => undefined;
  }

  private noteCopy(): void {
    this.hasCopy = true;
    for (const listener of this.byName.values()) listener.noteCopy();
  }

  private followOnce(source: string, follow: () => unknown): void {
    if (this.followed.size < this.followed.add(source).size) follow();
  }

  private shareWrite(change: ApplicationChange): void {
    const listeners = this.byPattern.find(change.key);
    if (listeners.length > 0) this.share(this.subjects.describeWrite(change), new Set(listeners));
  }

  /** A node that leaves sees all other nodes and their entries go. */
  private share(
    change: SharedChange | undefined,
    listeners: Iterable<Listener> = this.byName.values(),
  ): void {
    if (change === undefined || this.node.state === 'leaving' || this.node.state === 'left') return;
    for (const listener of listeners) listener.takeChange(change);
  }

  /** The decorators of one method share a backlog, so that it gets the write and the delete of a key in their order. */
  private findListener({ instance, method, label }: EventHandler): Listener {
    const named = electionNameOf(method);
    let name = nameListener({ label, election: named });
    for (let known = this.byName.get(name); known; known = this.byName.get((name += '+')))
      if (known.handlers[0]?.instance === instance) return known;
    const election = followLead(method, this.leadership, label);
    const listener = new Listener(name, label, election, this.parts);
    this.byName.set(name, listener);
    if (this.hasCopy) listener.noteCopy();
    this.tasks.connect(
      named === undefined ? 'leadershipAcquired' : 'electionAcquired',
      { label, call: (term) => listener.lead(term) },
      (term) => !('election' in term) || term.election === named,
      // A module may load in the middle of a term.
      mayWork(election) ? describeTerm(election, named) : undefined,
    );
    return listener;
  }
}

function describeTerm({ token, signal }: NodeLeadership, election: string | undefined): TermEvent {
  return election === undefined
    ? new LeadershipAcquiredEvent(token, signal, 0)
    : new ElectionAcquiredEvent(election, token, signal, 0);
}
