/** The leader's side of L24: it answers the reports of its deputies, and keeps its lease until they have ended. `Deputies` decides. */
import { Inject, Injectable } from '@nestjs/common';
import { Deputies, type MethodHolder } from '@nest-cluster/protocol';
import { withholdWills } from '../support/last-will.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import type { LeaderTerm } from '../leadership/leader-term.js';
import { CLEAN_UP_MS } from '../leadership/term-reports.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import { kindOfProcess, readBaseName } from '../options/node-address.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { OWN_BUS, OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { RECALL_TOPIC, REPORT_TOPIC, type DeputyAnswer, type DeputyRequest } from './messages.js';
import { MethodAges } from './method-ages.js';
import { YieldingCandidate } from '../elections/yielding-candidate.js';
import { holdsWithin } from '../support/with-timeout.js';

/** After its term, the leader renews the leases of deputies that finish their calls and clean up for so long, in milliseconds. */
const ENDING_MS = CLEAN_UP_MS + 5_000;

/** The deputies of one term. */
interface Staff {
  readonly term: LeaderTerm;
  readonly deputies: Deputies;
  /** The last request of each node, by incarnation. */
  readonly requests: Map<string, Pick<DeputyRequest, 'serial' | 'hasJobRun'>>;
  endedAt?: number;
  /** The number of step downs that wait for the deputies to end between two runs. */
  dismissals: number;
  /** Set while a deputy has a lease. */
  release?: Cancel | undefined;
  timer?: Cancel;
}

@Injectable()
export class Appointments {
  private staff: Staff | undefined;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(MethodAges) private readonly ages: MethodAges,
    @Inject(YieldingCandidate) yielding: YieldingCandidate,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    bus.handle(REPORT_TOPIC, ({ body, from }) => this.answer(body as DeputyRequest, from));
    offers.changes.subscribe(() => {
      const { staff } = this;
      if (
        staff?.release &&
        !staff.term.isOver &&
        staff.deputies.hasConflict(this.describeSelf(), offers.describeMethod)
      )
        leadership.resign('it has got a method that must not run beside those of its deputies');
    });
    leadership.jobs.add(this);
    yielding.deputies = this;
    node.register('appointments', { closed: () => this.staff?.release?.() });
  }

  /** The base name of this node. */
  get kind(): string {
    return kindOfProcess(this.node.started().plane.view().self.name, readBaseName(this.options.fallbackName));
  }

  get hasDeputies(): boolean {
    return this.staff?.release !== undefined;
  }

  /** A deputy runs a job, which the end of this node's term would break off like one of its own (C14). */
  get hasRun(): boolean {
    const { staff } = this;
    if (staff?.release === undefined) return false;
    return [...staff.deputies.list().values()].some(
      ({ incarnation }) => staff.requests.get(incarnation)?.hasJobRun,
    );
  }

  /** The node to which this one, as the leader, has left the method. */
  findDeputy(label: string): MethodHolder | undefined {
    return this.staff?.release && this.staff.deputies.find(label);
  }

  /**
   * Lets the deputies end before a step down that can wait. Only a deputy knows whether it has just begun a run, so each decides itself.
   * `stepDown` is called when all have ended, or when one has reported a run. It must ask `hasRun`.
   */
  async dismissDeputies(stepDown: () => unknown): Promise<void> {
    const { staff } = this;
    if (staff === undefined || staff.term.isOver) return void (await stepDown());
    staff.dismissals++;
    try {
      this.recall(staff);
      if (staff.release) await holdsWithin(ENDING_MS, () => !staff.release || this.hasRun, this.runtime);
      if (!staff.term.isOver) await stepDown();
    } finally {
      staff.dismissals--;
    }
  }

  /** Steps down unless that would break off a run on any node. */
  resignBetweenRuns(why: string): void {
    const { leadership } = this;
    if (!leadership.hasJobRun)
      void this.dismissDeputies(() => leadership.hasJobRun || leadership.resign(why));
  }

  /** Null unless this node has the lease of that term. */
  private answer(request: DeputyRequest, name: string): DeputyAnswer | null {
    const { leadership, offers, ages, node } = this;
    const { incarnation, kind, token, serial, hasJobRun } = request;
    const [term, until, now] = [
      leadership.findTerm(token),
      leadership.leadsUntil(token),
      this.runtime.mono(),
    ];
    if (term === undefined || now >= until) return null;
    const staff: Staff =
      this.staff?.term === term
        ? this.staff
        : (this.staff = { term, deputies: new Deputies(), requests: new Map(), dismissals: 0 });
    for (const known of staff.requests.keys()) if (!offers.findOfferer(known)) staff.requests.delete(known);
    if (serial <= (staff.requests.get(incarnation)?.serial ?? 0)) return null;
    staff.requests.set(incarnation, { serial, hasJobRun });
    if (term.isOver) staff.endedAt ??= now;
    const times = ages.merge(request.times);
    const { granted, leaseMs, needsTerm } = staff.deputies.step(
      { name, incarnation, kind, methods: new Set(offers.listMethods(incarnation)) },
      now < (staff.endedAt ?? Infinity) + ENDING_MS
        ? request
        : { ...request, held: [], draining: [...request.held, ...request.draining] },
      {
        leader: this.describeSelf(),
        until,
        // A starting leader has not offered all its methods yet.
        appoints: !term.isClosed && staff.dismissals === 0 && node.isOpen && !leadership.holdsWork,
        measureAge: (label) => ages.measureAge(label),
        hasMoved: (label) => offers.hasMoved(label),
        describe: offers.describeMethod,
      },
      now,
    );
    this.review(staff);
    if (needsTerm) this.resignBetweenRuns('a deputy was lost, and the next one needs a greater token');
    const deputies = Array.from(
      staff.deputies.list(),
      ([label, each]) => [label, each.name, each.incarnation] as const,
    );
    return { granted, leaseMs, isEnding: term.isOver, isDismissing: staff.dismissals > 0, deputies, times };
  }

  private describeSelf(): MethodHolder {
    const { name, incarnation } = this.node.started().plane.view().self;
    return { name, incarnation, kind: this.kind, methods: new Set(this.offers.listOwnMethods()) };
  }

  private review(staff: Staff): void {
    const now = this.runtime.mono();
    staff.deputies.expire(now);
    const deadline = staff.deputies.nextDeadline();
    staff.timer?.();
    if (deadline === Infinity) return staff.release?.();
    staff.release ??= this.holdLease(staff);
    staff.timer = this.runtime.background(Math.ceil(deadline - now), () => this.review(staff));
  }

  private recall({ deputies }: Staff): void {
    for (const name of new Set(Array.from(deputies.list().values(), (each) => each.name)))
      void attempt('recall its deputy', () => this.bus.send(name, RECALL_TOPIC, undefined));
  }

  /** Neither a step down nor the will of this process may free the lease while a deputy relies on it (L4, G10). */
  private holdLease(staff: Staff): Cancel {
    const { term } = staff;
    const handler = { label: 'a deputy', hasSignal: true };
    const recall = (): void => this.recall(staff);
    const [restoreWills, { signal }] = [withholdWills(), term];
    term.beginHandler(handler);
    signal.addEventListener('abort', recall);
    return () => {
      staff.release = undefined;
      signal.removeEventListener('abort', recall);
      restoreWills();
      term.endHandler(handler);
    };
  }
}
