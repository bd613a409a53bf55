/**
 * Decides when this node may start with an empty store, because no other node has one (S7). Checks on each
 * change of the view, and periodically.
 */
import { isDiscoveryComplete, type Incarnation } from '@nest-cluster/protocol';
import type { ClusterView } from '../backend/control-plane.js';
import { NODE_RUNTIME, type Cancel, type Runtime } from '../support/runtime.js';

const CHECK_MS = 50;

export interface WaitingStore {
  /** True once this node was reported as up. */
  knows(incarnation: Incarnation): boolean;
  discoveryCompleted(): void;
}

/** Informs the replica when discovery has completed, so it may bootstrap an empty store. */
export class DiscoveryWait {
  /** While true, discovery does not complete. */
  isHeld = false;
  private answeredAt = Infinity;
  private timer: Cancel | undefined;

  constructor(
    private readonly view: () => ClusterView,
    private readonly store: WaitingStore,
    private readonly runtime: Runtime = NODE_RUNTIME,
    private readonly isComplete: typeof isDiscoveryComplete = isDiscoveryComplete,
  ) {}

  /** `patienceMs`: limit of the wait for discovery, in milliseconds. */
  start(timeoutMs: number): void {
    this.answeredAt = this.runtime.mono() + timeoutMs;
    this.resume();
  }

  /** Waits again, and keeps the answer that discovery has given. */
  resume(): void {
    this.stop();
    this.timer = this.runtime.every(CHECK_MS, () => this.check());
    this.check();
  }

  /** Called after the first answer of discovery. */
  answered(): void {
    this.answeredAt = Math.min(this.answeredAt, this.runtime.mono());
  }

  /** Ends the checks. */
  stop(): void {
    this.timer?.();
    this.timer = undefined;
  }

  /** Called when the view changed, and periodically. */
  check(): void {
    if (this.timer === undefined || this.isHeld) return;
    const view = this.view();
    const knows = (incarnation: Incarnation): boolean =>
      incarnation === view.self.incarnation || this.store.knows(incarnation);
    if (!this.isComplete(view, this.runtime.mono() - this.answeredAt, knows)) return;
    this.stop();
    this.store.discoveryCompleted();
  }
}
