/** Shows the open elections to the balancer, and carries out its moves and those of an operator (L22). */
import { Inject, Injectable } from '@nestjs/common';
import {
  Balancer,
  chooseOwner,
  ClusterError,
  ownerOf,
  type ElectionKind,
  type NodeInfo,
  type OwnedElection,
} from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import type { NamedLeadership } from '../leadership/named-leadership.js';
import type { Placing } from '../leadership/owners.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { OWN_BUS, OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { holdsWithin } from '../support/with-timeout.js';
import { FailingWork } from './failing-work.js';
import { Heirs } from './heirs.js';
import { OwnerOffers } from './owner-offers.js';

const MOVE_TOPIC = 'nest-cluster:move';
const REVIEW_MS = 1_000;
/** A node that shuts down waits so long for a starting one, in milliseconds. */
const STARTING_MS = 1_000;
/** Longest wait for each step of a move that was asked for, in milliseconds. */
const MOVE_MS = 30_000;
/** The turns of 250 ms that a candidate waits. A busy node needs several to take a hundred elections. */
const TURNS = { heir: -1, chosen: 0, taker: 2, other: 4, behindHeir: 5 };

type Kind = ElectionKind & { readonly elections: OwnedElection[] };

interface MoveRequest {
  readonly name: string;
  readonly to?: string | undefined;
}

/** A refusal travels as an answer, so that it keeps its code. */
type MoveAnswer = { readonly type: 'moved' | 'stays' | 'noHeir' | 'notLeader' };

@Injectable()
export class Placement implements Placing {
  /** The first owners of the elections that this node is opening. */
  private readonly chosen = new Map<string, string | undefined>();
  /** The openings of one turn share one look at all elections. */
  private burst: Map<string, Kind> | undefined;
  private balancer: Balancer | undefined;
  private timer: Cancel | undefined;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(OwnerOffers) private readonly offers: OwnerOffers,
    @Inject(LeaderOffers) private readonly methods: LeaderOffers,
    @Inject(Heirs) private readonly heirs: Heirs,
    @Inject(FailingWork) private readonly failing: FailingWork,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    leadership.register({ placing: this });
    methods.registerOpenings(
      (incarnation, name) =>
        leadership.entered.get(name)?.openingId !== undefined && offers.hasPattern(incarnation, name),
    );
    bus.handle(MOVE_TOPIC, ({ body }) => this.answerMove(body as MoveRequest), { concurrency: 1_000 });
    node.register('placement', {
      enter: ({ incarnation }) => void (this.balancer = new Balancer(incarnation, options.rebalanceAfterMs)),
    });
  }

  mayOwn(): boolean {
    return this.offers.hasHandlers;
  }

  /** The reviews end with the last open election, so a node without any has no timer. */
  reviewLater(): void {
    this.timer ??= this.runtime.background(Math.min(REVIEW_MS, this.options.rebalanceAfterMs), () => {
      this.timer = undefined;
      if (this.node.state !== 'member' || !this.mayOwn()) return;
      if (![...this.leadership.entered.values()].some(({ openingId }) => openingId !== undefined)) return;
      this.reviewLater();
      this.rebalance();
    });
  }

  /** The election counts for the returned incarnation until `forgetChoice`, so that a burst of openings is spread too. Nodes that have started after `startedBy` go last. */
  chooseFirst(name: string, startedBy: number): string | undefined {
    const young = this.offers.listWorkers().filter(({ startedAt }) => startedAt > startedBy);
    const avoids = young.map(({ incarnation }) => incarnation);
    if (this.chosen.has(name)) return this.chosen.get(name);
    if (this.burst === undefined) this.runtime.turnEnd(() => (this.burst = undefined));
    const patterns = this.offers.listPatterns(name);
    const kind = (this.burst ??= this.listKinds()).getOrInsertComputed(keyOf(patterns), () =>
      this.createKind(patterns),
    );
    const first = chooseOwner({ name, owner: undefined, avoids }, kind);
    kind.elections.push({ name, owner: first });
    this.chosen.set(name, first);
    return first;
  }

  forgetChoice(name: string): void {
    this.chosen.delete(name);
  }

  isPlaced(name: string): boolean {
    if (this.heirs.isPinned(name)) return true;
    const isOpen = this.leadership.entered.get(name)?.openingId !== undefined;
    return (isOpen && this.offers.hasOwnPattern(name)) || this.offers.listOfferers('failed', name).size > 0;
  }

  /** Without an heir, as after a crash, the hash divides the open elections among their takers. */
  rank(name: string, last: string | undefined): number | undefined {
    const { offers } = this;
    const election = this.leadership.entered.get(name);
    const heir = election && this.heirs.findHeir(election);
    if (heir !== undefined) return heir === offers.self ? TURNS.heir : TURNS.behindHeir;
    if (election?.openingId === undefined || this.leadership.declared.has(name)) return undefined;
    const failed = offers.listOfferers('failed', name);
    const takers = offers
      .listTakers(offers.listPatterns(name))
      .filter((node) => node.name !== last && node.incarnation !== last && !failed.has(node.incarnation))
      .map(({ incarnation }): string => incarnation);
    if (takers.length === 0) return TURNS.chosen;
    const { self } = offers;
    return ownerOf(name, takers) === self ? TURNS.chosen : takers.includes(self) ? TURNS.taker : TURNS.other;
  }

  async bequeath(timeoutMs: number): Promise<void> {
    if (!this.leadership.listOpenElections().some(({ isLeader }) => isLeader)) return;
    // The replacement of this node may have just reported that it is ready.
    await holdsWithin(
      Math.min(STARTING_MS, timeoutMs / 2),
      () => !this.offers.hasStartingCandidate(),
      this.runtime,
    );
    const kinds = [...this.listKinds().values()];
    const moves = this.balancer?.step({ type: 'leave', kinds }, this.runtime.mono()) ?? [];
    // An interrupted run has an heir of its own (C14).
    const free = moves.filter(({ election }) => !this.leadership.entered.get(election)?.hasJobRun);
    await this.heirs.announce(free, timeoutMs);
  }

  async move(name: string, to: string | undefined): Promise<void> {
    const findLeader = () => this.leadership.peekElection(name)?.leader ?? undefined;
    const last = findLeader();
    const answer =
      last && (await this.bus.request(last.name, MOVE_TOPIC, { name, to }, { timeoutMs: MOVE_MS }));
    const { type = 'notLeader' } = (answer ?? {}) as Partial<MoveAnswer>;
    if (type === 'stays') return;
    if (type === 'notLeader')
      throw new ClusterError(
        'CLUSTER_NOT_LEADER',
        `the election ${name} was not moved, because it is closed or has no known leader`,
      );
    if (type === 'noHeir')
      throw new ClusterError(
        'CLUSTER_NODE_UNKNOWN',
        `the election ${name} was not moved, because ${to === undefined ? 'it has no other started candidate' : `${to} is no started candidate in it`}`,
      );
    if (!(await holdsWithin(MOVE_MS, () => (findLeader()?.token ?? 0) > (last?.token ?? 0), this.runtime)))
      throw new ClusterError(
        'CLUSTER_CALL_TIMEOUT',
        `the election ${name} has no new leader ${MOVE_MS} ms after its move`,
      );
    // The heir only goes first. Another node wins if the heir is slow, or if another move was under way.
    const next = findLeader()?.name;
    if (to !== undefined && next !== to)
      throw new ClusterError(
        'CLUSTER_NOT_LEADER',
        `the election ${name} has moved, but ${next} took it before ${to}; repeat the call`,
      );
  }

  private async answerMove({ name, to }: MoveRequest): Promise<MoveAnswer> {
    const election = this.leadership.entered.get(name);
    if (!election?.isLeading) return { type: 'notLeader' };
    if (to === this.node.started().plane.view().self.name) {
      this.heirs.pin(election);
      return { type: 'stays' };
    }
    const { self } = this.offers;
    const others = this.offers
      .listWorkers()
      .filter((node) => node.incarnation !== self && this.methods.isCandidate(node.incarnation, name))
      .filter((node) => to === undefined || node.name === to)
      .map(({ incarnation }): string => incarnation);
    const lightest = this.chooseNext({ ...this.describe(election), owner: self });
    const heir = others.find((each) => each === lightest) ?? ownerOf(name, others);
    if (heir === undefined) return { type: 'noHeir' };
    await this.heirs.handOver([
      { election: name, heir, why: `it was asked to move it to ${this.nameOf(heir)}`, isForced: true },
    ]);
    return { type: 'moved' };
  }

  private rebalance(): void {
    const nodes = this.offers.listWorkers().map(({ incarnation }) => incarnation);
    const listKinds = (): ElectionKind[] => {
      const suspects = this.failing.listSuspects();
      return Array.from(this.listKinds().values(), ({ takers, elections }) => ({
        takers: takers.filter((each) => !suspects.has(each)),
        elections,
      }));
    };
    const moves = this.balancer?.step({ type: 'review', nodes, listKinds }, this.runtime.mono()) ?? [];
    void this.heirs.handOver(
      moves.map((move) => ({ ...move, why: `${this.nameOf(move.heir)} leads fewer elections` })),
    );
  }

  private chooseNext(election: OwnedElection): string | undefined {
    const patterns = this.offers.listPatterns(election.name);
    return chooseOwner(election, this.listKinds().get(keyOf(patterns)) ?? this.createKind(patterns));
  }

  /** By the patterns that match the elections. */
  private listKinds(): Map<string, Kind> {
    const { entered } = this.leadership;
    const open = [...entered.values()].filter(({ openingId }) => openingId !== undefined);
    const opening = [...this.chosen].filter(([name]) => !entered.has(name));
    const kinds = new Map<string, Kind>();
    for (const election of [
      ...open.map((each) => this.describe(each)),
      ...opening.map(([name, owner]) => ({ name, owner })),
    ]) {
      const patterns = this.offers.listPatterns(election.name);
      kinds.getOrInsertComputed(keyOf(patterns), () => this.createKind(patterns)).elections.push(election);
    }
    return kinds;
  }

  private createKind(patterns: readonly string[]): Kind {
    return { takers: this.offers.listTakers(patterns).map(({ incarnation }) => incarnation), elections: [] };
  }

  private describe(election: NamedLeadership): OwnedElection {
    const name = election.election;
    const owner = this.heirs.findHeir(election) ?? election.leader?.incarnation;
    if (!election.isLastLeader) return { name, owner };
    // An even spread is worth neither the restart of a run (C14) nor a method (L13).
    const mustStay =
      election.hasJobRun ||
      this.heirs.isPinned(name) ||
      this.failing.isTroubled(name) ||
      (this.leadership.declared.has(name) && this.methods.hasPoorerCandidate(name));
    const busyWith = mustStay ? 'work' : election.isWorking ? 'calls' : undefined;
    return { name, owner, busyWith, avoids: [...this.offers.listOfferers('failed', name).keys()] };
  }

  private nameOf(incarnation: string): string | undefined {
    return this.offers.listWorkers().find((node: NodeInfo) => node.incarnation === incarnation)?.name;
  }
}

function keyOf(patterns: readonly string[]): string {
  return patterns.toSorted().join('\n');
}
