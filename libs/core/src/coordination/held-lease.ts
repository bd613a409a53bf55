/** Runs the holder of a lock or a turn on the registers of this node. */
import {
  ClusterError,
  createHolder,
  isHeld,
  type Holder,
  type HolderEffect,
  type HolderInput,
  type HolderLoss,
  type HolderPlan,
  type RegisterOperation,
  type RegisterOutcome,
} from '@nest-cluster/protocol';
import { MachineDriver } from '../support/machine-driver.js';
import type { Decisions } from './decisions.js';

export type LeaseLoss = HolderLoss | 'stopped';

const RENEWALS = 3;

const LOSSES: Readonly<Record<HolderLoss, string>> = {
  late: 'it was not renewed in time',
  gone: 'its time to live has ended, or an operator has released it',
  limit: 'it was held for holdMaxMs',
};

export class HeldLease {
  /** Resolves with the token; with undefined if other holders had the lease for the whole wait. Rejects like `Decisions.execute`. */
  readonly acquired: Promise<number | undefined>;
  /** Resolves when no further call is made. */
  readonly ended: Promise<void>;
  /** The value of its register. */
  readonly value: string;
  /** The register had another holder at some time before the grant, as far as this node has seen. */
  wasTaken: boolean;
  private readonly holder: Holder;
  private readonly driver: MachineDriver<HolderInput, HolderEffect>;
  private grant!: (token: number | undefined) => void;
  private deny!: (error: unknown) => void;
  private released: (() => void) | undefined;
  private finish!: () => void;
  /** Id and timeout of the last call. */
  private callId = 0;
  private timeoutMs = 0;
  private isOver = false;

  constructor(
    { key, value, ttlMs, waitMs }: Omit<HolderPlan, 'renewals' | 'isPrivate'>,
    private readonly decisions: Decisions,
    private readonly lost?: (why: string, cause: LeaseLoss) => void,
  ) {
    decisions.check(true);
    this.value = value;
    this.wasTaken = decisions.registers.peek(key) !== undefined;
    this.acquired = new Promise((resolve, reject) => {
      this.grant = resolve;
      this.deny = reject;
    });
    this.ended = new Promise((resolve) => (this.finish = resolve));
    const { trustMs } = decisions.registers;
    this.holder = createHolder({ key, value, ttlMs, trustMs, waitMs, renewals: RENEWALS, isPrivate: false });
    this.driver = new MachineDriver<HolderInput, HolderEffect>(this.holder, this, decisions.runtime);
    this.feed({ type: 'acquire' });
  }

  get isHeld(): boolean {
    return !this.isOver && isHeld(this.holder.lease, this.decisions.runtime.clocks());
  }

  feed(input: HolderInput): void {
    this.driver.feed(input);
  }

  /** Calls `released` once, after the first attempt. Without a leader, the attempts continue. */
  release(keepMs: number, released: () => void): void {
    if (this.isOver) return released();
    this.released = released;
    this.feed({ type: 'release', keepMs });
  }

  /** Rejects `acquired` if that is pending, and gives the lease up. */
  cancel(reason: unknown): void {
    this.deny(reason);
    if (this.decisions.registers.isUnexecuted(this.callId)) this.end();
    else this.feed({ type: 'release', keepMs: 0 });
  }

  /** The registers have answered the last call. */
  settle(outcome: RegisterOutcome): void {
    this.attempted();
    if ('wasTaken' in outcome) this.wasTaken = true;
    this.feed({ type: 'answered', outcome });
  }

  /** Makes no further call. The register ends with its time to live. */
  stop(error: Error): void {
    this.end();
    this.deny(error);
    this.lost?.(error.message, 'stopped');
  }

  failed(error: Error): void {
    this.stop(error);
  }

  carryOut(effect: HolderEffect): void {
    switch (effect.type) {
      case 'call':
        return this.call(effect.operation);
      case 'acquired':
        this.decisions.noteGrant();
        return this.grant(effect.token);
      case 'denied':
        return 'version' in effect.outcome
          ? this.grant(undefined)
          : this.deny(this.decisions.errorOf(effect.outcome, this.timeoutMs));
      case 'lost':
        return this.lost?.(LOSSES[effect.reason], effect.reason);
      case 'ended':
        return this.end();
    }
  }

  private call(operation: RegisterOperation): void {
    const { registers, hasGuarantee } = this.decisions;
    registers.cancel(this.callId);
    if (!registers.isRunning)
      return this.stop(new ClusterError('CLUSTER_STOPPED', 'this node has left the cluster'));
    // While two nodes may lead, a renewal proves nothing.
    if (!hasGuarantee) return this.settle({ type: 'unknown' });
    this.timeoutMs = this.decisions.timeoutOf(operation);
    this.callId = registers.begin(operation, this.timeoutMs, this);
  }

  private end(): void {
    this.isOver = true;
    this.driver.end();
    this.decisions.registers.cancel(this.callId);
    this.finish();
    this.attempted();
  }

  private attempted(): void {
    this.released?.();
    this.released = undefined;
  }
}
