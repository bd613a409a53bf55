/**
 * The elections by name in which this node is a candidate, from its start to its end. A node that is a candidate in none sends nothing.
 */
import { Inject, Injectable } from '@nestjs/common';
import { bySeniority, ELECTIONS, ownerOf, SESSIONS, type NodeInfo } from '@nest-cluster/protocol';
import type { LeadershipProvider, LeadershipSelf } from '../backend/leadership-provider.js';
import { Once } from '../support/once.js';
import { messageOf, stackOf } from '../support/unknown-value.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import type { Cluster } from '../membership/cluster.js';
import { Decisions } from '../coordination/decisions.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { OWN_BUS, OWN_CLUSTER, OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { settlesWithin } from '../support/with-timeout.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { ElectionDriver } from './election-driver.js';
import { inputOf } from './election-registers.js';
import type { NamedLeadership } from '../leadership/named-leadership.js';
import { LeaderOffers } from './leader-offers.js';
import { RegisterElection } from './register-election.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { LocalNode } from '../node/local-node.js';
import { otherCandidates } from '../leadership/rank.js';
import { candidateOf } from '../leadership/leadership-lifecycle.js';
import { WorkHold } from '../leadership/work-hold.js';

/** Duration of a session without renewal, as a multiple of `leaseMs`. Sessions must outlast the election of a new leader of the cluster. */
export const SESSION_LEASES = 3;
/** Maximum time for closing a session, in milliseconds. If all nodes stop, no leader is left to close it. */
const CLOSE_MS = 1_000;

@Injectable()
export class Elections {
  private readonly logger = new TextLogger('ClusterLeadership');
  private current: ElectionDriver | undefined;
  private readonly warning = new Once();

  constructor(
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(WorkHold) hold: WorkHold,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    for (const space of [SESSIONS, ELECTIONS])
      decisions.registers.listeners.set(space, ({ change: { key, register } }) =>
        this.current?.feed(inputOf(key, register)),
      );
    leadership.departures.subscribe(
      ({ election }) => leadership.entered.has(election) || offers.withdrawElection(election),
    );
    node.register('elections', {
      enter: (self, running) =>
        this.start({
          ...candidateOf(self, running, node, hold, options),
          ...(options.holdWork && { candidate: false }),
        }),
      handOver: (timeoutMs) => this.release(timeoutMs),
      stop: () => this.stop(),
    });
  }

  /** Enters all elections with this incarnation. */
  start(self: LeadershipSelf): void {
    const { leadership, decisions, options } = this;
    const isCandidate = self.candidate && leadership.guarantee !== 'best-effort';
    const config = {
      self,
      isCandidate,
      ttlMs: SESSION_LEASES * options.leadership.leaseMs,
      rebalanceAfterMs: options.rebalanceAfterMs,
      isSweeper: () => leadership.hasLease,
      isAlone: () => this.cluster.quorum === 1,
      isStarting: (name: string) => this.isStarting(name),
      findHeir: (election: string, last: string) => this.findHeir(election, last)?.name,
      rank: (election: string, last: string) => leadership.placing?.rank(election, last),
      needsSession: () =>
        isCandidate && leadership.placing?.mayOwn() === true && !this.node.running?.leadership.forElection,
      findTerm: () => {
        const { leader } = leadership;
        return leader ? `${leader.token} ${leader.incarnation}` : undefined;
      },
    };
    const driver = new ElectionDriver(config, decisions, {
      handOver: (name) => {
        // The machine asks again after each renewal. An even spread is worth neither the restart of a run (C14) nor a method (L13).
        const election = leadership.entered.get(name);
        if (election?.hasJobRun !== false || this.offers.hasPoorerCandidate(name)) return;
        if (!leadership.placing?.isPlaced(name)) election.resign('the elections are spread again');
      },
      failed: (error) =>
        this.logger.error(`elections by name have stopped: ${error.message}`, stackOf(error)),
    });
    this.current = driver;
    for (const space of [SESSIONS, ELECTIONS])
      for (const [name, register] of decisions.registers.entries(space))
        driver.feed(inputOf(`${space}:${name}`, register));
    // Opens the session of a node that may own elections.
    driver.feed({ type: 'tick' });
    leadership.startElections({
      enter: (election) => this.enter(election, driver, self),
      leaders: () => driver.machine.leaders(),
    });
  }

  /** Ends the work, and releases the elections. Work that runs longer keeps them until the session ends. */
  async release(timeoutMs: number): Promise<void> {
    const { current, leadership } = this;
    const deadline = this.runtime.mono() + timeoutMs;
    const measureRest = (): number => Math.max(0, Math.floor(deadline - this.runtime.mono()));
    if (leadership.placing?.mayOwn()) await leadership.placing.bequeath(Math.floor(timeoutMs / 4));
    current?.feed({ type: 'leave' });
    // A slow call must not hold up the calls for other elections.
    const held = new Set(leadership.listHeld());
    await Promise.all(
      [...held].map(async (election) => election.endLeaderWork(await election.finishCalls(measureRest()))),
    );
    // The node may have entered further elections meanwhile.
    const late = leadership.listHeld().filter((election) => !held.has(election));
    await Promise.all(late.map((election) => election.endLeaderWork(measureRest())));
    if (current === undefined || current.isWorking) return;
    // Without an answer, the session ends with its time to live.
    await settlesWithin(CLOSE_MS, current.close(), this.runtime);
  }

  async stop(): Promise<void> {
    this.current?.end();
    this.current = undefined;
    await this.leadership.stopElections();
  }

  private enter(leadership: NamedLeadership, driver: ElectionDriver, given: LeadershipSelf): void {
    const { election, role, isNew } = leadership;
    const self = role === 'follower' ? { ...given, candidate: false } : given;
    leadership.isNew = false;
    if (!this.options.holdWork && role === undefined) this.offers.offerElection(election);
    const system = this.node.running?.leadership;
    const engine =
      (isNew ? system?.forNewElection?.(election) : undefined) ?? system?.forElection?.(election);
    if (engine !== undefined) return void this.standAt(engine, leadership, self);
    const provider = new RegisterElection(
      election,
      driver,
      () => this.leadership.guarantee,
      this.runtime,
      role,
    );
    void leadership.start(provider, self);
    if (this.leadership.guarantee === 'best-effort' && this.warning.isFirst())
      this.logger.warn(leadership.refusal().message);
  }

  private isStarting(name: string): boolean {
    return this.node.running?.data.isMember === true && this.bus.internals.isStarting(name);
  }

  /**
   * The started candidate with most methods takes over (L13). So does the youngest one after an interrupted run, because a deploy stops
   * it last (C14). `last`: the name or incarnation of the last leader.
   */
  private findHeir(election: string, last: string | undefined): NodeInfo | undefined {
    const { running } = this.node;
    if (running === undefined || !last) return undefined;
    const candidates = [running.plane.view().self, ...otherCandidates(running)]
      .filter(({ name, incarnation }) => name !== last && incarnation !== last && !this.isStarting(name))
      .filter(({ incarnation }) => this.offers.isCandidate(incarnation, election));
    const counts = candidates.map(({ incarnation }) => this.offers.countMethods(incarnation, election));
    const richest = candidates.filter((_, at) => counts[at] === Math.max(...counts));
    const hasReason = richest.length < candidates.length || this.leadership.entered.get(election)?.hasJobRun;
    return hasReason ? richest.sort(bySeniority).at(-1) : undefined;
  }

  /** Another system holds this election, like that of the cluster's leader. */
  private async standAt(
    engine: LeadershipProvider,
    leadership: NamedLeadership,
    self: LeadershipSelf,
  ): Promise<void> {
    const { election } = leadership;
    // One node comes first in each election, so that they are spread over the nodes.
    const rank = (but?: string): number => {
      if (!self.candidate) return 0;
      const placed = this.leadership.placing?.rank(election, but);
      if (placed !== undefined) return placed;
      const others = this.cluster.nodes
        .filter(
          (node) => !node.self && node.role === 'member' && node.status === 'up' && node.incarnation !== but,
        )
        .map(({ name }) => name);
      // A started node that is not the first has rank 1, and still goes before this one (L7).
      if (!this.node.isOpen && others.some((name) => !this.isStarting(name))) return 2;
      const first = this.findHeir(election, but)?.name ?? ownerOf(election, [self.name, ...others]);
      return first === self.name ? 0 : 1;
    };
    try {
      await leadership.start(engine, { ...self, rank });
    } catch (error) {
      this.logger.error(`this node cannot enter the election ${election}: ${messageOf(error)}`);
    }
  }
}
