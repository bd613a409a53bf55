/**
 * Keeps a starting node from founding a cluster while it knows of data that it cannot get yet.
 *
 *   reason         begins                                                   ends, unless the node gets a store before
 *   otherVersion   it meets a node whose protocol it does not speak         none for a while
 *   sameDirectory  it has no data, and a process on its directory has some  that process ends, and leaves its files (R6)
 *   lastVoters     without a number of voters, its disk knows of others     as many nodes are up, or its patience ends (R2)
 *   rejected       a listed address rejects its handshake                   none does any more (V10)
 *   sealed         a registry lists nodes with another secret               it lists none any more (V10)
 *   damage         its files were damaged                                   it meets a node with a state (V10)
 *
 * While the gate is closed, this node is not ready, does not lead and starts no store. It still votes and copies, so it can
 * join a running cluster. Members of a running cluster have passed, so a joining node cannot stop them.
 */
import { isObserver, type Evidence } from '@nest-cluster/protocol';
import { NodeDisk } from './disk/node-disk.js';
import type { StrategyFacts } from '../options/strategy-facts.js';
import { listOptions } from './voting-options.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { RejectReason } from '../backend/transport.js';
import { ClusterWarnings, UPDATE_PATH } from '../node/warnings/warnings.js';
import { Inject, Injectable } from '@nestjs/common';
import { OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { StoreReporter } from '../store/store-reporter.js';
import { StoreLifecycle } from './store-lifecycle.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { MeshNode } from './mesh-node.js';
import { Registers } from './registers/registers.js';
import { listAddresses } from './voters/voter-warnings.js';

const REVIEW_MS = 500;
/** Covers a dial, its handshake and the delay of its report. */
const DIAL_MS = 10_000;
/** Longest wait for the other nodes of the last run, in milliseconds. */
const PATIENCE_MS = 30_000;
/** A wait is usual for this long, in milliseconds. */
const USUAL_MS = 5_000;

type Reason = 'otherVersion' | 'sameDirectory' | 'lastVoters' | 'rejected' | 'sealed' | 'damage';

const SAME_SETTINGS =
  'Give it the secret, the cluster name and the settings of the running nodes. If those belong to another cluster, remove them from discovery';

@Injectable()
export class FoundingGate {
  private timer: Cancel | undefined;
  private opensAt = 0;
  private enteredAt = 0;
  private evidence: Evidence['source'];
  private hasSealedEntries = false;
  private readonly reasons = new Set<Reason>();

  constructor(
    @Inject(MeshNode) private readonly node: MeshNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(StoreLifecycle) private readonly store: StoreLifecycle,
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(StoreReporter) private readonly reporter: StoreReporter,
    @Inject(NodeDisk) private readonly disk: NodeDisk,
    @Inject(Registers) registers: Registers,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    registers.subscribe((news) => {
      if (news.type !== 'evidence') return;
      this.evidence = news.source;
      this.closeFor('damage');
    });
    node.register('founding gate', {
      viewed: () => this.closeFor('rejected'),
      release: () => (this.evidence = undefined),
      enter: (_, { facts }) => this.entered(facts),
      rejected: (reason, detail) => this.rejected(reason, detail),
      obstacles: { otherVersion: () => this.reasons.has('otherVersion') },
      closed: () => this.timer?.(),
    });
  }

  /** Called before each answer of discovery takes effect. A registry hides the addresses of nodes with another secret. */
  noteSealedEntries(hasSealedEntries: boolean): void {
    this.hasSealedEntries = hasSealedEntries;
    this.closeFor('sealed');
  }

  private closeFor(reason: Reason): void {
    const isNew = this.node.state === 'member' && !this.store.hasReplica && !this.reasons.has(reason);
    if (isNew && this.holds(reason)) this.close(reason);
  }

  private get rejecting(): readonly string[] {
    return this.node.started().plane.view().voting?.rejecting ?? [];
  }

  private entered(facts: StrategyFacts): void {
    const { options, disk } = this;
    this.enteredAt = this.runtime.mono();
    if (disk.later !== 'none') this.close('sameDirectory');
    if (disk.lastVoters > 1 && (options.size ?? facts.voters ?? listOptions(options, facts)) === undefined)
      this.close('lastVoters');
  }

  private rejected(reason: RejectReason, detail: string): void {
    if (reason !== 'otherVersion' || this.store.hasReplica) return;
    this.opensAt = this.runtime.mono() + this.options.membership.redialMaxMs + DIAL_MS;
    if (this.reasons.has(reason)) return;
    this.warnings.raise(
      'CLUSTER_OTHER_VERSION',
      `this node cannot join nodes of another release (${detail}). It is not ready, and starts no second cluster. ` +
        `If they are older, ${UPDATE_PATH}. Or stop all of them, which ends their embedded store; see docs/upgrading.md`,
    );
    this.close(reason);
  }

  private close(reason: Reason): void {
    this.reasons.add(reason);
    this.timer ??= this.runtime.every(REVIEW_MS, () => this.review());
    this.changed();
  }

  private changed(): void {
    const isClosed = this.reasons.size > 0;
    this.node.started().plane.standBack?.(isClosed);
    this.store.standBack(isClosed);
    this.leadership.standBack(isClosed);
    this.node.review();
  }

  private review(): void {
    for (const reason of this.reasons) {
      if (this.store.hasReplica || !this.holds(reason)) this.end(reason);
      else if (reason === 'otherVersion') void this.dialAgain();
      else if (this.node.state === 'member' && this.runtime.mono() >= this.enteredAt + USUAL_MS)
        this.explain(reason);
    }
    // Repeated, because a new incarnation has a new machine.
    if (this.reasons.size > 0) return this.node.started().plane.standBack?.(true);
    this.timer?.();
    this.timer = undefined;
    this.changed();
  }

  private holds(reason: Reason): boolean {
    if (reason === 'otherVersion') return this.runtime.mono() < this.opensAt;
    if (reason === 'rejected') return this.rejecting.length > 0;
    if (reason === 'sealed') return this.hasSealedEntries;
    if (reason === 'damage') return this.evidence === 'damage';
    if (reason === 'sameDirectory') return this.disk.later !== 'none';
    const { members } = this.node.started().plane.view();
    // A member without a data link would not be asked for its state.
    const others = members.filter(
      ({ node }) => !isObserver(node) && this.reporter.isConnected(node.incarnation),
    );
    return others.length + 1 < this.disk.lastVoters && this.runtime.mono() < this.enteredAt + PATIENCE_MS;
  }

  private explain(about: Exclude<Reason, 'otherVersion'>): void {
    // That warning has the exact cause.
    if (about === 'rejected' && this.reasons.has('otherVersion')) return;
    const messages = {
      sameDirectory:
        'another process on this directory has the data. This node waits until it has a copy, or until that process ends',
      lastVoters: `the cluster had ${this.disk.lastVoters} nodes before it stopped. This node waits up to ${PATIENCE_MS / 1000} s for the others, which may have later data`,
      rejected: `this node forms no new cluster, because it is rejected by ${listAddresses(this.rejecting)}; CLUSTER_PEER_REJECTED has the cause. ${SAME_SETTINGS}`,
      sealed: `this node forms no new cluster, because discovery lists nodes with another secret. ${SAME_SETTINGS}`,
      damage:
        'this node forms no new cluster, because its damaged files show that one had data. Start a node whose directory is intact. ' +
        `If there is none, move the damaged-* folders out of ${this.disk.status?.directory}, restart the node, and import a backup`,
    };
    this.warnings.raise('CLUSTER_FOUNDING_WAITS', messages[about], { about });
  }

  private end(reason: Reason): void {
    this.reasons.delete(reason);
    if (reason !== 'otherVersion') return this.warnings.clear('CLUSTER_FOUNDING_WAITS', reason);
    this.warnings.clear(
      'CLUSTER_OTHER_VERSION',
      undefined,
      'this node no longer waits for nodes of another release',
    );
  }

  /** Discovery may be slow or down, and its silence must not open the gate. */
  private async dialAgain(): Promise<void> {
    const { plane } = this.node.started();
    // A plane that is being replaced has no counters, and dials its contacts anyway.
    const { failedDials = [] } = (await plane.counters().catch(() => undefined)) ?? {};
    plane.contacts(failedDials.map(({ address }) => address));
  }
}
