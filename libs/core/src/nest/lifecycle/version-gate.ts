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
import type { ControlPlane, ControlPlaneListener } from '../../ports/control-plane.js';
import type { Cancel, Runtime } from '../../ports/runtime.js';
import type { RejectReason } from '../../ports/transport.js';
import type { ClusterWarnings } from '../warnings/warnings.js';

const REVIEW_MS = 500;
/** Covers a dial, its handshake and the delay of its report. */
const DIAL_MS = 10_000;

export interface GatedNode {
  readonly plane: ControlPlane;
  readonly warnings: ClusterWarnings;
  readonly runtime: Runtime;
  /** Longest pause between two dials of one address, in milliseconds. */
  readonly redialMaxMs: number;
  hasStore(): boolean;
  changed(isClosed: boolean): void;
}

export class VersionGate implements ControlPlaneListener {
  private timer: Cancel | undefined;
  private opensAt = 0;

  constructor(private readonly node: GatedNode) {}

  get isClosed(): boolean {
    return this.timer !== undefined;
  }

  rejected(reason: RejectReason, detail: string): void {
    const { node } = this;
    if (reason !== 'otherVersion' || node.hasStore()) return;
    this.opensAt = node.runtime.mono() + node.redialMaxMs + DIAL_MS;
    if (this.isClosed) return;
    this.timer = node.runtime.every(REVIEW_MS, () => this.review());
    node.warnings.raise(
      'CLUSTER_OTHER_VERSION',
      `this node cannot join nodes of another release (${detail}). It is not ready, and starts no second cluster. ` +
        'Run their release here, or stop all of them, which ends their embedded store; see docs/upgrading.md',
    );
    node.plane.standBack?.(true);
    node.changed(true);
  }

  stop(): void {
    this.timer?.();
    this.timer = undefined;
  }

  private review(): void {
    const { node } = this;
    const staysClosed = !node.hasStore() && node.runtime.mono() < this.opensAt;
    // Repeated, because a new incarnation has a new machine.
    node.plane.standBack?.(staysClosed);
    if (staysClosed) return void this.dialAgain();
    this.stop();
    node.warnings.clear(
      'CLUSTER_OTHER_VERSION',
      undefined,
      'this node no longer waits for nodes of another release',
    );
    node.changed(false);
  }

  /** Discovery may be slow or down, and its silence must not open the gate. */
  private async dialAgain(): Promise<void> {
    const { plane } = this.node;
    // A plane that is being replaced has no counters, and dials its contacts anyway.
    const { failedDials = [] } = (await plane.counters().catch(() => undefined)) ?? {};
    plane.contacts(failedDials.map(({ address }) => address));
  }
}
