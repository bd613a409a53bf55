/** Warns while no leader does the work that all other nodes leave to it. */
import { Inject, Injectable } from '@nestjs/common';
import type { LeaderView } from '../backend/leadership-provider.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_BUS, OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { LeaderOffers } from './leader-offers.js';

/** An ordinary start ends within this time, in milliseconds. */
const REVIEW_MS = 20_000;
/** A leader that lacks methods has yielded within this time, if it can. In milliseconds. */
const YIELD_MS = 60_000;
const LABEL = 'the warnings about the leader';
const NAMED_MAX = 5;

@Injectable()
export class LeaderWarnings {
  private readonly timers = new Map<string, Cancel>();

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(OWN_EVENTS) events: EventDispatcher,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    events.subscribe(
      'leaderChanged',
      ({ leader }) => {
        this.reviewLater('start', REVIEW_MS, () => leader && this.reviewStart(leader));
        this.reviewLater('methods', YIELD_MS, () => leader && this.reviewMethods(leader));
      },
      LABEL,
    );
    node.register('leader warnings', { release: () => this.timers.forEach((cancel) => cancel()) });
  }

  private reviewLater(what: string, ms: number, review: () => unknown): void {
    this.timers.get(what)?.();
    this.timers.set(
      what,
      this.runtime.background(ms, () => {
        this.timers.delete(what);
        review();
      }),
    );
  }

  private leads(incarnation: string): boolean {
    return this.node.state === 'member' && this.leadership.leader?.incarnation === incarnation;
  }

  private reviewStart({ name, incarnation }: LeaderView): void {
    const isStarting = (): boolean => this.leads(incarnation) && this.bus.internals.isStarting(name);
    if (isStarting())
      this.warnings.raise(
        'CLUSTER_JOB_BLOCKED',
        `work for the leader waits, because ${name} leads and its bootstrap hooks have not ended. Read its log, and restart it if it hangs`,
        { about: 'starting leader', holds: isStarting },
      );
  }

  private reviewMethods({ name, incarnation }: LeaderView): void {
    const missing = (): readonly string[] =>
      this.leads(incarnation)
        ? this.offers
            .methodsMissingOn(incarnation)
            .filter((label) => !this.leadership.deputation?.find(label))
        : [];
    if (missing().length > 0)
      this.warnings.raise(
        'CLUSTER_JOB_BLOCKED',
        `no node runs ${missing().slice(0, NAMED_MAX).join(', ')}, because the leader ${name} lacks this code, and no candidate has all leader-only methods. ${this.describeRemedy(missing())}`,
        { about: 'leader-only methods', holds: () => missing().length > 0 },
      );
  }

  private describeRemedy(missing: readonly string[]): string {
    const { offers } = this;
    const [pair] = missing.flatMap((label) =>
      [...offers.listOfferers()]
        .flatMap((other) => offers.listRenames(other, label, undefined))
        .map((rival) => `${label} looks like another name of ${rival.label}`),
    );
    return pair === undefined
      ? 'Another node runs it once both have existed for ten minutes'
      : `${pair}, so only one of them runs. If it is one, finish the deploy. If not, give each kind of process its own CLUSTER_NODE_BASENAME, or give the method an election: @LeaderOnly('name')`;
  }
}
