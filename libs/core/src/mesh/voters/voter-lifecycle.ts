/**
 * This node as a voter. Connects the registers, which decide the list of voters, with the lease, which keeps it (V1). Gives up the
 * seat before a shutdown (V2), and passes a recovery on (V8).
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, isUp, voterIdAmong, type NodeName, type RegisterStatus } from '@nest-cluster/protocol';
import { Registers } from '../registers/registers.js';
import type { VoterNews } from '../registers/register-driver.js';
import type { ClusterView } from '../../backend/control-plane.js';
import type { Runtime } from '../../support/runtime.js';
import type { MainLeadership } from '../../leadership/main-leadership.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { listOptions, unusedVotingOptions, votingConfig } from '../voting-options.js';
import { OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { settlesWithin } from '../../support/with-timeout.js';
import { LossReporter } from './loss-reporter.js';
import { votersOf } from './voter-status.js';
import { VoterWarnings } from './voter-warnings.js';
import { MeshNode } from '../mesh-node.js';
import { NO_VOTERS, type ClusterVoters, type Standing } from '../../coordination/standing.js';
import { BEHIND_ALL } from '../../backend/priority.js';

/** A leader needs no other leader to leave the list, and its work continues meanwhile. Limit of its wait, in milliseconds. */
const LEADER_LEAVES_MS = 1_000;
/** Time for a recovery in addition to the leases that it waits for, in milliseconds. */
const RECOVERY_MS = 10_000;

@Injectable()
export class VoterLifecycle implements Standing {
  status: RegisterStatus = { isReady: false, isStalled: false, isNeeded: false };
  private readonly voterWarnings: VoterWarnings;
  private awaitsLease = false;
  private isBlocked = false;
  private readonly waits = new Set<() => void>();

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(Registers) private readonly registers: Registers,
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(LossReporter) readonly losses: LossReporter,
    @Inject(ClusterWarnings) warnings: ClusterWarnings,
    @Inject(MeshNode) private readonly node: MeshNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.voterWarnings = new VoterWarnings(warnings, runtime);
    registers.subscribe((news) => {
      if (news.type === 'blocked') this.setBlocked(news.isBlocked);
      else if (news.type !== 'resumed') this.carryOut(news);
    });
    node.register('seat', {
      bound: ({ facts }) => {
        for (const line of unusedVotingOptions(options, facts))
          warnings.raise('CLUSTER_OPTION_UNUSED', line, { about: line });
      },
      viewed: () => this.viewed(),
      release: () => (this.isBlocked = false),
      unseat: (timeoutMs) => this.giveUpSeat(timeoutMs),
      // A leader that could not leave the list in time waits for its successor to remove it.
      settle: (timeoutMs) => this.giveUpSeat(timeoutMs),
      closed: () => this.viewed(),
    });
  }

  /** V3. A cluster without any candidate has no decisions for which a deploy could wait. */
  get hasJoined(): boolean {
    if (this.status.isReady) return true;
    if (this.node.running === undefined || this.options.leadershipProvider !== undefined) return false;
    const { state, members } = this.node.running.plane.view();
    return state !== 'red' && members.every(({ node }) => node.priority === BEHIND_ALL);
  }

  get voters(): ClusterVoters {
    const { running } = this.node;
    return running
      ? votersOf(
          this.addAwaitedVoters(running.plane.view()),
          running.facts.voters && new Set(running.facts.voters),
        )
      : NO_VOTERS;
  }

  /** Of three named voters, one has restarted empty and one is gone. They elect a leader, which then waits for the last state (K3). */
  private addAwaitedVoters(view: ClusterView): ClusterView {
    const names = this.node.running?.facts.voters;
    if (!this.isBlocked || !names?.length || !view.voting || view.state === 'red') return view;
    const voters = new Set(names);
    const up = new Set(view.members.filter(isUp).map(({ node }) => voterIdAmong(voters, node)));
    return {
      ...view,
      voting: { ...view.voting, missing: names.filter((name) => !up.has(name)) as NodeName[] },
    };
  }

  private setBlocked(isBlocked: boolean): void {
    this.isBlocked = isBlocked;
    this.viewed();
  }

  private viewed(): void {
    const { running } = this.node;
    const nodesMin = running && votingConfig(this.options, running.facts).search?.nodesMin;
    this.voterWarnings.review(
      running && this.addAwaitedVoters(running.plane.view()),
      nodesMin ?? 0,
      this.status.isReady,
      this.awaitsLease,
    );
    for (const check of this.waits) check();
  }

  /** Resolves when this node has left the list, or cannot. Undefined if it has no seat. */
  private giveUpSeat(timeoutMs: number): Promise<unknown> | undefined {
    this.registers.wishSeat('never');
    if (!this.status.isNeeded) return undefined;
    const limitMs = Math.min(timeoutMs, this.leadership.hasLease ? LEADER_LEAVES_MS : Infinity);
    const isLost = ({ state }: ClusterView): boolean => state === 'red' && !this.leadership.hasLease;
    return this.until(limitMs, (view) => !this.status.isNeeded || this.status.isStalled || isLost(view));
  }

  async recover(ended: readonly string[]): Promise<void> {
    const { missing } = this.voters;
    if (missing.length === 0) throw new ClusterError('CLUSTER_RECOVERY_REFUSED', this.whyNoRecovery());
    if (
      !missing.every((name) => ended.includes(name)) ||
      !ended.every((name) => missing.includes(name) || !this.isUp(name))
    )
      throw new ClusterError(
        'CLUSTER_RECOVERY_REFUSED',
        `ended must name all missing voters, and no other node that is up. Make sure that these have ended: ${JSON.stringify(missing)}`,
      );
    this.registers.waive(missing);
    this.node.running?.plane.voters({ type: 'recover', ended: missing });
    const { leaseMs, stableViewMs } = this.options.leadership;
    const hasQuorum = await this.until(
      2 * leaseMs + stableViewMs + RECOVERY_MS,
      ({ state }) => state !== 'red' && !this.isBlocked,
    );
    if (this.node.running === undefined)
      throw new ClusterError('CLUSTER_STOPPED', 'the application was closed during the recovery');
    if (!hasQuorum)
      throw new ClusterError(
        'CLUSTER_QUORUM_UNAVAILABLE',
        'there is still no quorum: further voters are missing, or fewer nodes than sizeMin are up',
      );
  }

  private isUp(name: string): boolean {
    return (
      this.node.running?.plane
        .view()
        .members.some(({ node, status }) => node.name === name && isUp({ status })) ?? false
    );
  }

  private whyNoRecovery(): string {
    const { role, leadershipProvider } = this.options;
    if (role === 'client') return 'a client cannot recover the cluster; call a member';
    if (role === 'observer') return 'an observer cannot recover the cluster; call a member';
    const { leader } = this.leadership;
    if (
      this.node.running?.facts.voters?.length &&
      this.status.isStalled &&
      leader &&
      !this.leadership.hasLease
    )
      return `only the leader knows for which voters it waits; call ${leader.name}`;
    if (this.node.running?.plane.view().state !== 'red')
      return 'this node has a quorum, so there is nothing to recover';
    if (leadershipProvider?.listKeeper && listOptions(this.options, this.node.started().facts))
      return 'with a lease in another system, the cluster recovers by itself once sizeMin nodes are up';
    return 'the nodes that are up are too few for any quorum; start more nodes, see docs/runbooks/lost-majority.md';
  }

  /** Resolves with false after the limit. */
  private async until(limitMs: number, holds: (view: ClusterView) => boolean): Promise<boolean> {
    const { promise: reached, resolve } = Promise.withResolvers<void>();
    const check = (): void => {
      if (this.node.running === undefined || holds(this.node.running.plane.view())) resolve();
    };
    this.waits.add(check);
    check();
    return settlesWithin(limitMs, reached, this.runtime).finally(() => this.waits.delete(check));
  }

  private carryOut(news: VoterNews): void {
    const keeper = this.options.leadershipProvider?.listKeeper;
    switch (news.type) {
      case 'keepList':
        return keeper ? keeper.keep(news.token, news.list) : this.node.running?.plane.voters(news);
      case 'disks':
      case 'useList':
        return this.node.running?.plane.voters(news);
      case 'stepDown':
        return this.leadership.stepDown();
      case 'evidence':
        this.awaitsLease = news.source === 'lease';
        return this.viewed();
      case 'lost':
        return this.losses.report(news.loss);
      case 'status':
        this.status = news.status;
        this.viewed();
        return this.node.review();
    }
  }
}
