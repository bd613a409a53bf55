/** Brings the events of this node to the backlogs of the leader-only listeners (L11). */
import { Inject, Injectable } from '@nestjs/common';
import { EphemeralEntries } from '../../planes/index.js';
import type { Runtime } from '../../ports/runtime.js';
import type { ClusterBus } from '../bus/cluster-bus.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import type { ClusterEvents, ListenedType } from '../events/cluster-events.js';
import { HandlerExplorer, type EventHandler } from '../events/handler.explorer.js';
import { ClusterLeadership } from '../leadership/cluster-leadership.js';
import {
  electionNameOf,
  electionOf,
  isLeaderOnly,
  mayWork,
  otherwiseOf,
  type Elected,
} from '../leadership/leader-only.rules.js';
import { ElectionAcquiredEvent, LeadershipAcquiredEvent } from '../leadership/leadership-event.js';
import type { Leadership } from '../leadership/leadership.js';
import { NamedLeadership } from '../leadership/named-leadership.js';
import type { TermEvent } from '../leadership/task.js';
import { LocalNode } from '../node/local-node.js';
import type { ApplicationChange } from '../../ports/store-provider.js';
import { PatternIndex } from '../pattern-index.js';
import { ChangeReporter } from '../store/change-reporter.js';
import { StoreAccess } from '../store/store-access.js';
import { OWN_BUS, OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../tokens.js';
import type { ExchangeParts } from './backlog-exchange.js';
import { Listener } from './listener.js';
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
  /** By a name that is the same on all nodes. */
  /** The listeners that follow the store. */
  private readonly byPattern = new PatternIndex<Listener>();
  private readonly byName = new Map<string, Listener>();
  private readonly followed = new Set<string>();
  private readonly parts: ExchangeParts;
  private readyAt: number | undefined;

  constructor(
    @Inject(OWN_EVENTS) private readonly events: ClusterEvents,
    @Inject(OWN_LEADERSHIP) private readonly leadership: Elected,
    @Inject(ChangeReporter) private readonly changes: ChangeReporter,
    @Inject(Tasks) private readonly tasks: Tasks,
    @Inject(Subjects) private readonly subjects: Subjects,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(ClusterLeadership) offered: object,
    @Inject(StoreAccess) store: StoreAccess,
    @Inject(OWN_BUS) bus: ClusterBus,
    @Inject(LeaderOffers) offers: LeaderOffers,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(RUNTIME) runtime: Runtime,
  ) {
    const findWatchStart = (): number | undefined =>
      store.isReady ? (this.readyAt ?? runtime.mono()) : undefined;
    this.parts = { bus, subjects, offers, node, runtime, findWatchStart };
    // Under a fake, the method itself asks that whether it leads.
    if (offered === leadership) explorer.addRoute((handler) => this.route(handler));
    events.subscribe('storeReady', () => void (this.readyAt = runtime.mono()), LABEL);
    for (const type of ['leaderChanged', 'electionChanged'] as const)
      events.subscribe(type, () => this.byName.forEach((listener) => listener.noteLeader()), LABEL);
    entries.space('departures', { written: ({ key }) => this.noteDeparture(key), deleted: () => undefined });
    node.register('leader-only listeners', {
      drain: (timeoutMs) => Promise.all(Array.from(this.byName.values(), (each) => each.drain(timeoutMs))),
      settle: (timeoutMs) =>
        Promise.all(Array.from(this.byName.values(), (each) => each.handOver(timeoutMs))),
      closed: () => this.byName.forEach((listener) => listener.close()),
    });
  }

  private route(handler: EventHandler): (() => void) | undefined {
    const { type, method } = handler;
    const isShared = type === '*' || WRITES.includes(type) || PAIRS.some((pair) => pair.includes(type));
    if (!isLeaderOnly(method) || isOwnEvent(type) || (!isShared && otherwiseOf(method))) return undefined;
    const listener = this.findListener(handler);
    listener.handlers.push(handler);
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

  /** A leader of 0.8.0 announces the incarnation, and after a space its election. */
  private noteDeparture(key: string): void {
    const [incarnation = '', ...words] = key.split(' ');
    for (const listener of this.byName.values()) {
      const election = listener.election instanceof NamedLeadership ? listener.election.election : '';
      if (election === words.join(' ')) listener.noteDeparture(incarnation);
    }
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
    let name = named === undefined ? label : `${label}:${named}`;
    for (let known = this.byName.get(name); known; known = this.byName.get((name += '+')))
      if (known.handlers[0]?.instance === instance) return known;
    const election = electionOf(method, this.leadership) ?? this.leadership;
    const listener = new Listener(name.replaceAll('*', '_'), label, election, this.events, this.parts);
    this.byName.set(name, listener);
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

function describeTerm({ token, signal }: Leadership, election: string | undefined): TermEvent {
  return election === undefined
    ? new LeadershipAcquiredEvent(token, signal, 0)
    : new ElectionAcquiredEvent(election, token, signal, 0);
}
