/** A node whose leader-only methods the leader lacks asks to run them, and learns who does (L24). Any other node sends nothing. */
import { Inject, Injectable } from '@nestjs/common';
import { inCleanContext } from '../support/clean-context.js';
import type { LeadershipSelf, LeaderView } from '../backend/leadership-provider.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { isInsideWork, listCurrentOwners } from '../leadership/current-work.js';
import { DeputyLeadership, type DeputyEvent } from '../leadership/deputy-leadership.js';
import { candidateOf } from '../leadership/leadership-lifecycle.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import type { Deputation } from '../leadership/owners.js';
import { otherCandidates } from '../leadership/rank.js';
import { WorkHold } from '../leadership/work-hold.js';
import { trackOrigins } from '../methods/call-origin.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { OWN_BUS, OWN_EVENTS, OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { holdsWithin } from '../support/with-timeout.js';
import { Appointments } from './appointments.js';
import { DeputyLease } from './deputy-lease.js';
import { RECALL_TOPIC, REPORT_TOPIC, type DeputyAnswer, type DeputyRequest } from './messages.js';
import { MethodAges } from './method-ages.js';

/** The time between two reports, in milliseconds. A deputy reports five times in the rest of its lease. */
const REPORT_MS = { min: 50, max: 1_000, perLease: 5 };

interface Post {
  readonly deputy: DeputyLeadership;
  readonly lease: DeputyLease;
}

@Injectable()
export class DeputyNode implements Deputation {
  /** By the label of the method. */
  private readonly posts = new Map<string, Post>();
  /** Undefined between two incarnations. */
  private self: LeadershipSelf | undefined;
  private serial = 0;
  private timer: Cancel | undefined;
  /** `overdue`: the request that is under way may lack the latest change. */
  private reporting: 'no' | 'yes' | 'overdue' = 'no';
  /** The term whose leader may count this node as a deputy. */
  private bound: LeaderView | undefined;
  private leaseMs = Infinity;
  /** The deputies in the last answer, and the token of its term. */
  private known: { readonly token: number; readonly incarnations: readonly string[] } | undefined;
  /** All terms of one answer are there before any work begins, because one method may call another. */
  private held: DeputyEvent[] | undefined;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(Appointments) private readonly appointments: Appointments,
    @Inject(MethodAges) private readonly ages: MethodAges,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(WorkHold) private readonly hold: WorkHold,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    leadership.register({ deputation: this });
    bus.handle(RECALL_TOPIC, () => this.reportNow());
    offers.changes.subscribe(
      () => this.timer === undefined && this.reporting === 'no' && this.reportLater(REPORT_MS.max),
    );
    events.subscribe('leaderChanged', () => this.reportNow(), 'the deputies');
    node.register('deputies', {
      enter: (self, running) => {
        const candidate = candidateOf(self, running, node, hold, options);
        this.self = {
          ...candidate,
          candidate: candidate.candidate && !options.holdWork && options.role === 'member',
        };
      },
      opened: () => this.reportNow(),
      handOver: (timeoutMs) => this.posts.size > 0 && this.handOver(timeoutMs),
      stop: () => this.stop(),
    });
  }

  find(label: string): NodeLeadership | undefined {
    const appointed = this.appointments.findDeputy(label);
    const post = appointed ? this.openPost(label) : this.posts.get(label);
    if (post === undefined) return undefined;
    // The leader may have the method with its timer switched off, and then leaves each call to the deputy.
    if (appointed)
      post.lease.named = {
        name: appointed.name,
        incarnation: appointed.incarnation,
        token: this.leadership.lastToken,
      };
    if (appointed) return post.deputy;
    const isInCharge = post.deputy.leader !== null || isInsideWork(post.deputy);
    return isInCharge && !this.leadership.hasLease ? post.deputy : undefined;
  }

  findCurrent(): NodeLeadership | undefined {
    if (this.posts.size === 0) return undefined;
    const owner = listCurrentOwners().find(
      (each) =>
        each === this.leadership ||
        (each instanceof DeputyLeadership && this.posts.get(each.label)?.deputy === each),
    );
    // A timer that a handler has left behind belongs to whichever term this node has now.
    return owner instanceof DeputyLeadership && (isInsideWork(owner) || owner.hasLease) ? owner : undefined;
  }

  findCaller(label: string): NodeLeadership | undefined {
    const caller = this.leadership.hasLease ? undefined : this.findCurrent();
    if (caller === undefined) return undefined;
    const deputy = this.find(label);
    if (deputy !== undefined) return deputy.hasLease ? undefined : caller;
    // A method that runs nowhere may be the new name of one that does.
    return this.offers.listMethods(this.bound?.incarnation ?? '').includes(label) ? caller : undefined;
  }

  listDeputies(): string[] {
    const [{ known, offers }, data] = [this, this.node.running?.data];
    if (known === undefined || known.token !== this.leadership.leader?.token || !data?.isMember) return [];
    return known.incarnations.filter((incarnation) => {
      const deputy = offers.findOfferer(incarnation);
      return deputy !== undefined && !data.bus.isLeaving(deputy.node);
    });
  }

  /** The handler keeps failing on this node, so another deputy takes it if there is one (L23). */
  giveUp(deputy: DeputyLeadership): void {
    this.offers.noteFailedDeputy(deputy.label);
    if (this.leavesToOthers(deputy.label)) deputy.resign(`${deputy.label} keeps failing here`);
  }

  private leavesToOthers(label: string): boolean {
    const [{ offers, hold, self }, { running }] = [this, this.node];
    if (running === undefined || self === undefined || offers.isUntried(self.incarnation, label))
      return false;
    return otherCandidates(running).some(
      (other) =>
        offers.isUntried(other.incarnation, label) &&
        !running.data.bus.isStarting(other) &&
        !hold.holdsWork(other.incarnation),
    );
  }

  private openPost(label: string): Post | undefined {
    const { self, leadership, runtime, events, node } = this;
    if (self === undefined) return undefined;
    return this.posts.getOrInsertComputed(label, () => {
      // A call from a shared event belongs to the leader, although the work of this deputy has emitted it.
      trackOrigins();
      const deputy = new DeputyLeadership(label, (event) => this.emit(event), {
        events,
        runtime,
        gate: node.gate,
      });
      const lease = new DeputyLease(leadership, runtime, () => this.reportNow());
      void deputy.start(lease, self);
      return { deputy, lease };
    });
  }

  private reportLater(ms: number): void {
    this.timer?.();
    this.timer = undefined;
    if (this.self === undefined || (this.bound === undefined && this.listMissing().length === 0)) return;
    this.timer = this.runtime.background(ms, () => inCleanContext(() => void this.report()));
  }

  private reportNow(): void {
    if (this.reporting === 'no') this.reportLater(0);
    else this.reporting = 'overdue';
  }

  private listMissing(): readonly string[] {
    const { leader, isLastLeader } = this.leadership;
    return leader === null || isLastLeader ? [] : this.offers.methodsMissingOn(leader.incarnation);
  }

  private get isRunningJob(): boolean {
    return [...this.posts.values()].some(({ deputy }) => deputy.isRunningJob);
  }

  private listLabels(type: DeputyLease['state']['type']): string[] {
    return [...this.posts].flatMap(([label, { lease }]) => (lease.state.type === type ? label : []));
  }

  private async report(): Promise<void> {
    const { self, node, leadership, posts } = this;
    this.timer = undefined;
    const [held, draining] = [this.listLabels('held'), this.listLabels('draining')];
    // A leader that steps down is no longer known as one, but still waits for its deputies.
    if (leadership.lastToken > (this.bound?.token ?? Infinity)) this.endTerm();
    const leader = this.bound ?? leadership.leader ?? undefined;
    if (self === undefined || leader === undefined || !node.running?.data.isMember)
      return this.reportLater(REPORT_MS.max);
    const mayBegin = self.candidate && node.isOpen && node.state === 'member';
    const wanted = mayBegin
      ? this.listMissing().filter(
          (label) => (posts.get(label)?.lease.state.type ?? 'idle') === 'idle' && !this.leavesToOthers(label),
        )
      : [];
    const { incarnation } = self;
    const request: DeputyRequest = {
      incarnation,
      kind: this.appointments.kind,
      token: leader.token,
      serial: ++this.serial,
      hasJobRun: this.isRunningJob,
      times: this.ages.merge([]),
      wanted,
      held: held.filter((label) => posts.get(label)?.lease.state.type === 'held'),
      draining,
    };
    await this.send(leader, request);
    const isOverdue = this.reporting === 'overdue';
    this.reporting = 'no';
    const pauseMs = this.bound
      ? Math.max(REPORT_MS.min, Math.floor(this.leaseMs / REPORT_MS.perLease))
      : Infinity;
    this.reportLater(isOverdue ? 0 : Math.min(pauseMs, REPORT_MS.max));
  }

  private async send(leader: LeaderView, request: DeputyRequest): Promise<void> {
    const [sent, { self }] = [this.runtime.clocks(), this];
    this.reporting = 'yes';
    const timeoutMs = Math.max(REPORT_MS.min, Math.min(REPORT_MS.max, Math.floor(this.leaseMs / 3)));
    // The leases end by themselves without an answer, and a leader of 0.9.0 gives none.
    const answer = (await this.bus
      .request(leader.name, REPORT_TOPIC, request, { timeoutMs: this.bound ? timeoutMs : REPORT_MS.max })
      .catch(() => null)) as DeputyAnswer | null;
    if (this.self !== self) return;
    if (answer !== null) this.takeAnswer(leader, request, answer, sent);
    const isDeputy = this.listLabels('held').length > 0 || this.listLabels('draining').length > 0;
    // A method that has ended during the request is given back with the next one.
    const hasLease =
      answer !== null && answer.deputies.some(([, , incarnation]) => incarnation === request.incarnation);
    this.bound = isDeputy || hasLease ? leader : undefined;
  }

  private takeAnswer(
    { token }: LeaderView,
    { wanted, held }: DeputyRequest,
    { granted, leaseMs, isEnding, isDismissing, deputies, times }: DeputyAnswer,
    sent: ReturnType<Runtime['clocks']>,
  ): void {
    const own = new Set(this.offers.listOwnMethods());
    this.ages.merge(times);
    this.leaseMs = leaseMs;
    this.known = { token, incarnations: [...new Set(deputies.map(([, , incarnation]) => incarnation))] };
    for (const { lease } of this.posts.values()) lease.named = null;
    for (const [label, name, incarnation] of deputies) {
      const post = own.has(label) ? this.openPost(label) : undefined;
      if (post) post.lease.named = { name, incarnation, token };
    }
    const events: DeputyEvent[] = (this.held = []);
    const mayBegin = !isEnding && this.node.state === 'member';
    for (const [label, { deputy, lease }] of this.posts) {
      const isHeld = lease.state.type === 'held';
      if (granted.includes(label) && (isHeld || (mayBegin && wanted.includes(label))))
        lease.grant(token, sent, leaseMs);
      if (isHeld && (isEnding || (held.includes(label) && !granted.includes(label))))
        void this.resign(deputy, () => true);
      else if (isHeld && isDismissing) void this.resign(deputy, () => !this.isRunningJob);
    }
    this.held = undefined;
    for (const event of events) this.emit(event);
  }

  private emit(event: DeputyEvent): void {
    if (this.held) return void this.held.push(event);
    if (event.event.type === 'leadershipAcquired') this.offers.noteDeputy(event.deputy.label);
    this.leadership.deputyEvents.next(event);
  }

  /** `isDue` is asked again after the calls, during which a run may begin. */
  private async resign(deputy: NodeLeadership, isDue: () => boolean): Promise<void> {
    if (!isDue()) return;
    const { token } = deputy;
    await deputy.finishCalls(Infinity);
    if (deputy.holds(token) && isDue()) deputy.resign('the term of the leader ends');
    deputy.resumeCalls();
  }

  /** Another term has begun, so the leases of the last one have ended by now. */
  private endTerm(): void {
    this.bound = undefined;
    for (const { lease } of this.posts.values()) lease.end('leaseTaken');
  }

  private async handOver(timeoutMs: number): Promise<void> {
    const deadline = this.runtime.mono() + timeoutMs;
    await Promise.all(
      Array.from(this.posts.values(), async ({ deputy }) =>
        deputy.endLeaderWork(await deputy.finishCalls(timeoutMs)),
      ),
    );
    await holdsWithin(
      Math.min(REPORT_MS.max, deadline - this.runtime.mono()),
      () => this.bound === undefined,
      this.runtime,
    );
  }

  private async stop(): Promise<void> {
    const posts = [...this.posts.values()];
    this.self = this.bound = undefined;
    this.timer?.();
    this.timer = undefined;
    this.posts.clear();
    await Promise.all(posts.map(({ deputy }) => deputy.stop()));
  }
}
