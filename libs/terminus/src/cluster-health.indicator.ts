/**
 * Health indicator for terminus: `isHealthy` for dashboards, `isReady` for load balancers and readiness
 * probes, `isLive` for liveness probes. A lost quorum must not restart a node, so it does not affect
 * `isLive`.
 */
import { Inject, Injectable } from '@nestjs/common';
import {
  HealthIndicatorService,
  type HealthIndicatorResult,
  type HealthIndicatorStatus,
} from '@nestjs/terminus';
import { Cluster, ClusterLeadership, ClusterStore } from '@nest-cluster/core';
import { choiceOption, flagOption, noteUnknown, runtimeOf, within } from '@nest-cluster/core/internal';
import {
  assessHealth,
  assessLiveness,
  assessReadiness,
  type ClusterHealthDetails,
  type ClusterHealthExpectations,
  type ClusterReading,
  type Verdict,
} from './cluster-health.js';

/** Time without an answer after which the control plane counts as failed, in milliseconds. */
const ANSWER_MS = 2_000;
const REFUSALS = new Set(['CLUSTER_STORE_FULL', 'CLUSTER_LIMIT_REACHED', 'CLUSTER_DISK_FAILED']);

/** Has a status that the installed terminus supports: `up` and `down`, and since terminus 12 `degraded`. */
export type ClusterHealthResult<Key extends string> = HealthIndicatorResult<
  Key,
  HealthIndicatorStatus,
  ClusterHealthDetails
>;

/**
 * Health indicator for terminus: `isHealthy` for dashboards, `isReady` for load balancers and readiness
 * probes, `isLive` for liveness probes. Add it to the providers of your module.
 */
@Injectable()
export class ClusterHealthIndicator {
  constructor(
    @Inject(HealthIndicatorService) private readonly health: HealthIndicatorService,
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(ClusterLeadership)
    private readonly leadership: Pick<ClusterLeadership, 'leader' | 'guarantee' | 'limits'>,
    @Inject(ClusterStore) private readonly store: ClusterStore,
  ) {}

  /**
   * `degraded` while the cluster is yellow, a limit or a failed disk refuses work, or this application lags. `down` without a quorum, or if another
   * expectation is not met.
   */
  async isHealthy<const Key extends string>(
    key: Key,
    expected: ClusterHealthExpectations = {},
  ): Promise<ClusterHealthResult<Key>> {
    const reading = await this.read();
    return this.answer(key, reading, assessHealth(reading, expectationsOf(expected)));
  }

  /**
   * `up` while this node has a quorum, the store and the conditional entries, votes, and is not leaving. `down` if for 30 s it has not
   * reached a leader whom its peers follow.
   */
  async isReady<const Key extends string>(key: Key): Promise<ClusterHealthResult<Key>> {
    const reading = await this.read();
    return this.answer(key, reading, assessReadiness(reading));
  }

  /** `up` while the event loop runs and the control plane answers, independent of the other nodes. */
  async isLive<const Key extends string>(key: Key): Promise<ClusterHealthResult<Key>> {
    const reading = await this.read();
    return this.answer(key, reading, assessLiveness(reading));
  }

  private async read(): Promise<ClusterReading> {
    const { cluster, leadership } = this;
    const lag = await this.lag();
    // A mock of the cluster may lack these.
    const { voters, warnings = [], hasJoined = true } = cluster as Partial<Cluster>;
    const isolation = warnings.find(({ code }) => code === 'CLUSTER_ISOLATED');
    return {
      details: {
        state: cluster.state,
        size: cluster.size,
        leader: leadership.leader?.name ?? null,
        guarantee: leadership.guarantee,
        limits: leadership.limits,
        lag,
        storeReady: this.store.ready,
        margin: cluster.engine ? undefined : voters?.margin,
        ...(isolation && { warning: isolation.message }),
      },
      engine: cluster.engine ?? undefined,
      hasEngineFailed: warnings.some(({ code }) => code === 'CLUSTER_ENGINE_FAILED'),
      refusal: warnings.find(({ code }) => REFUSALS.has(code))?.message,
      isMember: cluster.isMember,
      hasJoined,
      missesLeader: cluster.internals?.local?.has?.('missesLeader') === true,
      loss: warnings.find(({ code }) => code === 'CLUSTER_DECISIONS_LOST')?.message,
      abstainingVoters: cluster.nodes.filter(({ abstaining }) => abstaining).map(({ name }) => name),
      isAbstaining: cluster.isStarted && cluster.self.abstaining,
      isDegraded: cluster.isStarted && cluster.self.status === 'degraded',
    };
  }

  /** Before the start there is no control plane, and no lag. */
  private async lag(): Promise<number | null> {
    if (!this.cluster.isStarted) return 0;
    const late = (): Error => new Error('the control plane has not answered');
    return within(ANSWER_MS, this.cluster.counters(), late, runtimeOf(this.cluster)).then(
      ({ mainThreadLagSeconds }) => Math.round(mainThreadLagSeconds * 1_000),
      () => null,
    );
  }

  private answer<const Key extends string>(
    key: Key,
    { details }: ClusterReading,
    result: Verdict,
  ): ClusterHealthResult<Key> {
    const session = this.health.check(key);
    const data: ClusterHealthDetails =
      result.status === 'up' ? details : { ...details, message: result.message };
    if (result.status === 'down') return session.down(data);
    // Terminus 11 does not support `degraded`. The status is then `up`, with the reason in the message.
    return result.status === 'degraded' && 'degraded' in session ? session.degraded(data) : session.up(data);
  }
}

function expectationsOf(given: ClusterHealthExpectations): ClusterHealthExpectations {
  noteUnknown('isHealthy()', given, ['state', 'leader', 'storeReady']);
  return {
    state: choiceOption('state of isHealthy()', given.state, ['green', 'yellow']) ?? 'yellow',
    leader: flagOption('leader of isHealthy()', given.leader, false),
    storeReady: flagOption('storeReady of isHealthy()', given.storeReady, false),
  };
}
