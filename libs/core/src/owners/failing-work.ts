/**
 * A node whose handler keeps failing hands its election to a candidate that has not failed in it (L23). Each node marks where it has
 * failed, so work that fails everywhere makes one round, and then rests.
 *
 *   state of a node   its handler has failed for a minute   the work succeeds elsewhere   an hour later, or it succeeds here
 *   unmarked          failed, and hands over if it can
 *   failed            hands over if it can                  cured                         unmarked if it succeeds here
 *   cured             hands over if it can                                                unmarked
 *
 * A cure shows that the node was the cause. It is then spared further elections, unless it has begun such work since, with success.
 */
import { Inject, Injectable } from '@nestjs/common';
import { chooseOwner, type NodeInfo, type OwnedElection } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../support/runtime.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { BLOCKED_MS, WORKING_MS, type Task } from '../leadership/task.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import { Heirs, MAIN, type PlannedMove } from './heirs.js';
import { OwnerOffers } from './owner-offers.js';

const REVIEW_MS = 1_000;
/** A node gets another chance after this time, in milliseconds. */
const SPARED_MS = 3_600_000;
/** The next owner has shown within this time whether the work succeeds there, in milliseconds. */
const TRIAL_MS = WORKING_MS + 15_000;

interface Mark {
  readonly failedAt: number;
  curedAt?: number;
}

@Injectable()
export class FailingWork {
  /** The tasks whose last call has failed, by their election. */
  private readonly troubled = new Map<string, Set<Task>>();
  private readonly marks = new Map<string, Mark>();
  private timer: Cancel | undefined;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(OwnerOffers) private readonly offers: OwnerOffers,
    @Inject(LeaderOffers) private readonly methods: LeaderOffers,
    @Inject(Heirs) private readonly heirs: Heirs,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    offers.changes.subscribe((kind) => kind === 'failed' && this.reviewLater());
    node.register('failing work', { enter: () => this.marks.size > 0 && this.reviewLater() });
  }

  /** Undefined stands for the leader of the cluster. */
  noteFailure(election: string | undefined, task: Task): void {
    this.troubled.getOrInsertComputed(election ?? MAIN, () => new Set()).add(task);
    this.reviewLater();
  }

  isTroubled(name: string): boolean {
    return this.troubled.has(name);
  }

  /** The nodes that have just given work up. They are light for a reason, although nobody knows yet whether they are the cause. */
  listSuspects(): ReadonlySet<string> {
    const [{ offers }, since] = [this, this.runtime.mono() - TRIAL_MS];
    const all = offers
      .listSubjects('failed')
      .flatMap((name) => (name === MAIN ? [] : [...offers.listOfferers('failed', name)]));
    return new Set(all.flatMap(([incarnation, at]) => (at > since ? incarnation : [])));
  }

  private reviewLater(): void {
    this.timer ??= this.runtime.background(REVIEW_MS, () => {
      this.timer = undefined;
      if (this.node.state !== 'member') return;
      this.reviewTasks();
      this.reviewCures();
      this.reviewMarks();
      if (this.troubled.size > 0 || this.offers.listSubjects('failed').length > 0) this.reviewLater();
    });
  }

  private reviewTasks(): void {
    const moves: PlannedMove[] = [];
    for (const [name, tasks] of this.troubled) {
      for (const task of tasks) if (!task.isTroubled) tasks.delete(task);
      if (tasks.size === 0) this.troubled.delete(name);
      const [failing, election] = [
        [...tasks].find((task) => task.keepsFailing),
        this.heirs.findElection(name),
      ];
      if (failing === undefined || !election?.isLeading || this.heirs.isMoving(election)) continue;
      if (!this.marks.has(name)) this.marks.set(name, { failedAt: this.runtime.mono() });
      this.offers.announce('failed', name, true);
      const heir = election.hasJobRun ? undefined : this.chooseHeir(name, moves);
      if (heir !== undefined)
        moves.push({ election: name, heir, why: `${failing.label} keeps failing here` });
    }
    void this.heirs.handOver(moves);
  }

  private chooseHeir(name: string, planned: readonly PlannedMove[]): string | undefined {
    const { offers, methods } = this;
    const election = name === MAIN ? undefined : name;
    const hasMethods = ({ incarnation }: NodeInfo): boolean => {
      const offerer = methods.findOfferer(incarnation);
      if (offerer === undefined || methods.countFurtherMethods(offerer, election) < 0) return false;
      return election === undefined || offers.hasOwnHandlers(incarnation, election);
    };
    const candidates = offers
      .listWorkers()
      .filter(({ incarnation }) => incarnation !== offers.self)
      .filter(({ incarnation }) => election === undefined || methods.isCandidate(incarnation, election));
    // A node that does not hear of the heir may win, so it needs the methods too.
    const listeners = this.heirs.listListeners();
    if (candidates.some((node) => !listeners.includes(node.name) && !hasMethods(node))) return undefined;
    const failed = offers.listOfferers('failed', name);
    const untried = candidates.filter(
      (node) => listeners.includes(node.name) && !failed.has(node.incarnation) && hasMethods(node),
    );
    const takers = election === undefined ? [] : offers.listTakers(offers.listPatterns(election));
    const healthy = untried.filter((node) => takers.includes(node));
    const able = (healthy.length > 0 ? healthy : untried).map(({ incarnation }) => incarnation);
    if (able.length === 0) return undefined;
    return chooseOwner({ name, owner: offers.self }, { takers: able, elections: this.listOwned(planned) });
  }

  private listOwned(planned: readonly PlannedMove[]): OwnedElection[] {
    const heirs = new Map(planned.map(({ election, heir }) => [election, heir]));
    return Array.from(this.leadership.entered, ([name, election]) => ({
      name,
      owner: heirs.get(name) ?? this.heirs.findHeir(election) ?? election.leader?.incarnation,
    }));
  }

  /** Tells the nodes that have failed in an election that its work succeeds here. */
  private reviewCures(): void {
    const { offers } = this;
    for (const name of new Set([...offers.listSubjects('failed'), ...offers.listSubjects('cured')])) {
      const hasFailed = offers.listOfferers('failed', name).size > 0;
      offers.announce('cured', name, hasFailed && this.succeeds(name, this.heirs.findElection(name)));
    }
  }

  private reviewMarks(): void {
    const [{ offers }, now] = [this, this.runtime.mono()];
    /** The last failure that was cured, by the pattern of its election. */
    const causes = new Map<string, number>();
    for (const [name, mark] of this.marks) {
      const election = this.heirs.findElection(name);
      if (offers.listOfferers('cured', name).size > 0) mark.curedAt ??= now;
      const isOver = mark.curedAt === undefined ? election === undefined : now >= mark.curedAt + SPARED_MS;
      if (isOver || this.succeeds(name, election)) {
        this.marks.delete(name);
        offers.announce('failed', name, false);
      } else if (mark.curedAt !== undefined && name !== MAIN)
        for (const pattern of offers.listPatterns(name))
          causes.set(pattern, Math.max(mark.failedAt, causes.get(pattern) ?? -Infinity));
    }
    for (const pattern of offers.listSubjects('pattern')) {
      const failedAt = causes.get(pattern);
      offers.announce(
        'spared',
        pattern,
        failedAt !== undefined && !this.hasSucceeded(pattern, failedAt - BLOCKED_MS),
      );
    }
  }

  /** An outage of what all nodes depend on ends after a handover too. Work that has begun here since then shows that. */
  private hasSucceeded(pattern: string, since: number): boolean {
    return [...this.leadership.entered].some(
      ([name, election]) =>
        election.openSince > since && this.offers.matches(pattern, name) && this.succeeds(name, election),
    );
  }

  private succeeds(name: string, election: NodeLeadership | undefined): boolean {
    if (!election?.isLeading || this.troubled.has(name)) return false;
    return this.runtime.mono() >= election.openSince + WORKING_MS;
  }
}
