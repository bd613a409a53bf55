/**
 * Keeps a starting node from founding a second cluster beside nodes whose protocol it does not speak.
 *
 *   state     meets such a node       none for a while    has a store
 *   open      closed                                      passed
 *   closed    closed                  open                passed
 *   passed
 *
 * While the gate is closed, this node is not ready, does not lead and starts no store. It still votes and copies, so it can
 * join a running cluster of its own version. Members of a running cluster have passed, so a joining node cannot stop them.
 */
import type { Cancel, Runtime } from '../../ports/runtime.js';
import type { RejectReason } from '../../ports/transport.js';
import { ClusterWarnings } from '../warnings/warnings.js';
import { Inject, Injectable } from '@nestjs/common';
import { LocalNode } from '../node/local-node.js';
import { OWN_LEADERSHIP, RESOLVED_OPTIONS, RUNTIME } from '../tokens.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { StoreLifecycle } from '../store/store-lifecycle.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';

const REVIEW_MS = 500;
/** Covers a dial, its handshake and the delay of its report. */
const DIAL_MS = 10_000;

@Injectable()
export class VersionGate {
  private timer: Cancel | undefined;
  private opensAt = 0;

  constructor(
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(StoreLifecycle) private readonly store: StoreLifecycle,
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('version gate', {
      rejected: (reason, detail) => this.rejected(reason, detail),
      obstacles: { otherVersion: () => this.isClosed },
      closed: () => this.stop(),
    });
  }

  get isClosed(): boolean {
    return this.timer !== undefined;
  }

  rejected(reason: RejectReason, detail: string): void {
    if (reason !== 'otherVersion' || this.store.hasReplica) return;
    this.opensAt = this.runtime.mono() + this.options.membership.redialMaxMs + DIAL_MS;
    if (this.isClosed) return;
    this.timer = this.runtime.every(REVIEW_MS, () => this.review());
    this.warnings.raise(
      'CLUSTER_OTHER_VERSION',
      `this node cannot join nodes of another release (${detail}). It is not ready, and starts no second cluster. ` +
        'Run their release here, or stop all of them, which ends their embedded store; see docs/upgrading.md',
    );
    this.node.started().plane.standBack?.(true);
    this.changed();
  }

  stop(): void {
    this.timer?.();
    this.timer = undefined;
  }

  private changed(): void {
    this.store.standBack(this.isClosed);
    this.leadership.standBack(this.isClosed);
    this.node.review();
  }

  private review(): void {
    const staysClosed = !this.store.hasReplica && this.runtime.mono() < this.opensAt;
    // Repeated, because a new incarnation has a new machine.
    this.node.started().plane.standBack?.(staysClosed);
    if (staysClosed) return void this.dialAgain();
    this.stop();
    this.warnings.clear(
      'CLUSTER_OTHER_VERSION',
      undefined,
      'this node no longer waits for nodes of another release',
    );
    this.changed();
  }

  /** Discovery may be slow or down, and its silence must not open the gate. */
  private async dialAgain(): Promise<void> {
    const { plane } = this.node.started();
    // A plane that is being replaced has no counters, and dials its contacts anyway.
    const { failedDials = [] } = (await plane.counters().catch(() => undefined)) ?? {};
    plane.contacts(failedDials.map(({ address }) => address));
  }
}
