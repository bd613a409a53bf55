/** Calls for locks with the shipped holder, and the checks of G2, G3 and G8. */
import { MachineDriver, StoreValue, type EngineLockTable } from '@nest-cluster/core/internal';
import {
  isHeld,
  type Holder,
  type HolderEffect,
  type HolderInput,
  type RegisterOutcome,
} from '@nest-cluster/protocol';
import type { EngineHost } from './engine-host.js';
import type { EngineStage } from './engine-stage.js';

/** A call that began so much earlier is before another one in the queue, in milliseconds. */
const QUEUED_MS = 1_500;
/** Longest time from a release until the next grant, in milliseconds. A poll would take longer. */
const HANDOVER_MS = 600;

export interface LockCaller {
  readonly name: string;
  readonly host: EngineHost;
  readonly table: EngineLockTable;
}

export interface LockWish {
  readonly key: string;
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly workMs: number;
  /** The caller aborts its wait after this time. */
  readonly givesUpMs?: number;
  /** No fault strikes its node or the engine. */
  readonly isHealthy?: boolean;
}

interface Claim extends LockWish {
  readonly caller: LockCaller;
  readonly holder: Holder;
  readonly since: number;
  isWaiting: boolean;
}

export class LockUsers {
  /** Number of calls that were told that the node is overloaded. */
  refusals = 0;
  private readonly claims = new Map<string, Set<Claim>>();
  private readonly tokens = new Map<string, number>();
  private readonly releases = new Map<string, number>();

  constructor(private readonly stage: EngineStage) {}

  /** `busy` is held briefly and often, and `slow` for longer than a session. */
  drawWish(): LockWish {
    const { stage } = this;
    const waitMs = stage.pick([0, 300, 8_000, 30_000]);
    return stage.random() < 0.7
      ? { key: 'lock:busy', ttlMs: stage.pick([1_000, 3_000]), waitMs, workMs: stage.between(0, 1_500) }
      : { key: 'lock:slow', ttlMs: stage.pick([10_000, 45_000]), waitMs, workMs: stage.between(0, 25_000) };
  }

  /** Resolves when the call has ended; with true if it had the lock. */
  takeLock(caller: LockCaller, wish: LockWish): Promise<boolean> {
    const { stage } = this;
    const { table, host } = caller;
    const value = StoreValue.of(++stage.lastId, 100).text;
    const holder = stage.build.createHolder({
      ...wish,
      value,
      trustMs: table.trustMs,
      renewals: 3,
      isPrivate: false,
    });
    const claim: Claim = { ...wish, caller, holder, since: stage.now, isWaiting: true };
    const rivals = this.claims.get(wish.key) ?? new Set();
    this.claims.set(wish.key, rivals.add(claim));
    return new Promise((resolve) => {
      let callId = 0;
      let wasGranted = false;
      const stop = (): void => {
        driver.end();
        table.cancel(callId);
        if (rivals.delete(claim) && rivals.size === 0) this.claims.delete(wish.key);
        resolve(wasGranted);
      };
      const settle = (outcome: RegisterOutcome): void => {
        driver.feed({ type: 'answered', outcome });
        this.checkHolders(wish.key);
      };
      const release = (): void => {
        if (holds(claim)) this.releases.set(wish.key, stage.now);
        driver.feed({ type: 'release', keepMs: 0 });
      };
      const carryOut = (effect: HolderEffect): void => {
        if (effect.type === 'ended' || !table.isRunning) return stop();
        if (effect.type === 'call') {
          const { operation } = effect;
          table.cancel(callId);
          callId = table.begin(operation, 5_000 + (operation.type === 'write' ? operation.waitMs : 0), {
            settle,
            stop,
          });
          return;
        }
        claim.isWaiting = false;
        stage.note(
          `${caller.name} ${effect.type} ${wish.key}, asked at ${Math.round(claim.since)} with ttlMs ${wish.ttlMs}`,
        );
        if (effect.type === 'denied' && effect.outcome.type === 'refused' && effect.outcome.reason === 'full')
          this.refusals++;
        if (effect.type === 'lost' && wish.isHealthy)
          stage.violate('G8', `${caller.name} loses ${wish.key} to the load`);
        if (effect.type === 'lost' && claim.since > stage.calmSince)
          stage.violate('G1', `${caller.name} loses ${wish.key} without a fault`);
        if (effect.type !== 'acquired') return;
        wasGranted = true;
        this.checkGrant(claim, effect.token);
        host.runtime.after(wish.workMs, release);
      };
      const failed = (error: Error): void => stage.violate('throws', String(error.stack));
      const driver = new MachineDriver<HolderInput, HolderEffect>(holder, { carryOut, failed }, host.runtime);
      driver.feed({ type: 'acquire' });
      if (wish.givesUpMs === undefined) return;
      host.runtime.after(wish.givesUpMs, () => {
        claim.isWaiting = false;
        if (table.isUnexecuted(callId)) stop();
        else release();
      });
    });
  }

  private checkHolders(key: string): void {
    const holders = [...(this.claims.get(key) ?? [])].filter(holds);
    if (holders.length > 1)
      this.stage.violate('G2', `${holders.map(({ caller }) => caller.name).join(' and ')} hold ${key}`);
  }

  private checkGrant({ key, since, caller }: Claim, token: number): void {
    const { stage } = this;
    const last = this.tokens.get(key) ?? 0;
    if (token <= last) stage.violate('G2', `the token of ${key} is ${token} after ${last}`);
    this.tokens.set(key, token);
    const releasedAt = this.releases.get(key) ?? 0;
    this.releases.delete(key);
    if (since > stage.calmSince && since + QUEUED_MS < releasedAt && stage.now > releasedAt + HANDOVER_MS)
      stage.violate(
        'G3',
        `${caller.name} gets ${key} ${Math.round(stage.now - releasedAt)} ms after its release`,
      );
    for (const other of this.claims.get(key) ?? [])
      if (other.isWaiting && other.since > stage.calmSince && other.since + QUEUED_MS < since)
        stage.violate(
          'G3',
          `${caller.name} gets ${key} before ${other.caller.name}, which has waited longer`,
        );
  }
}

function holds({ holder, caller: { host } }: Claim): boolean {
  return !host.isDead && isHeld(holder.lease, host.runtime.clocks());
}
