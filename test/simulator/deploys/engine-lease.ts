/** One candidate for a lease in a simulated engine, which all hosts reach. Requests are late, and some answers are lost. */
import type { Cancel } from '@nest-cluster/core/internal';
import {
  isHeld,
  LeaseMachine,
  leaseTiming,
  NO_GRANT,
  type LeaseEffect,
  type LeaseInput,
} from '@nest-cluster/protocol';
import type { MemoryLeaseRegister } from '@nest-cluster/testing/internal';
import type { Process } from '../process.js';
import type { World } from '../world.js';
import { ENGINE_LEASE_MS } from './deployment.js';

const LATENCY_MS = 20;
const LOST_ANSWERS = 0.02;

export interface Engine {
  readonly register: MemoryLeaseRegister;
  readonly candidates: Set<EngineLease>;
}

export class EngineLease {
  reachesEngine = true;
  private grant = NO_GRANT;
  private readonly machine: LeaseMachine;
  private cancel: Cancel | undefined;

  constructor(
    private readonly world: World,
    private readonly process: Process,
    private readonly engine: Engine,
    private readonly report: (effect: LeaseEffect) => void,
    rank: () => number,
    Machine: typeof LeaseMachine = LeaseMachine,
  ) {
    const candidacy = { ...process.info, candidate: true, keepsList: true, rank };
    this.machine = new Machine(candidacy, leaseTiming(ENGINE_LEASE_MS), world.random);
    engine.candidates.add(this);
    this.feed({ type: 'tick' });
  }

  leads(token = this.grant.token): boolean {
    return token === this.grant.token && isHeld(this.grant, this.process.host.read());
  }

  feed(input: LeaseInput, delayMs = 0): void {
    this.world.scheduler.in(delayMs, () => this.process.main.run(() => this.step(input)));
  }

  loseEngine(): void {
    this.reachesEngine = false;
    this.feed({ type: 'stop' });
  }

  end(): void {
    this.engine.candidates.delete(this);
  }

  private step(input: LeaseInput): void {
    const { thread } = this.process.main;
    for (const effect of this.machine.step(input, thread.clocks())) this.perform(effect);
    this.cancel?.();
    const waitMs = this.machine.nextDeadline() - thread.mono();
    if (waitMs < Infinity) this.cancel = thread.after(waitMs, () => this.step({ type: 'tick' }));
  }

  private perform(effect: LeaseEffect): void {
    const { register, candidates } = this.engine;
    switch (effect.type) {
      case 'read':
        return this.request(() => ({ type: 'read', ...register.state() }));
      case 'write':
        return this.request(() => {
          const lease = register.replace(effect.change);
          if (lease === 'conflict') return { type: 'conflict' };
          for (const candidate of candidates) candidate.feed({ type: 'noticed', lease }, LATENCY_MS);
          return { type: 'written', lease };
        });
      case 'grant':
        this.grant = effect.grant;
        return;
      case 'lost':
        return this.feed({ type: 'workEnded', token: effect.token });
      default:
        this.report(effect);
    }
  }

  private request(execute: () => LeaseInput): void {
    const { scheduler, random } = this.world;
    scheduler.in(random() * LATENCY_MS, () => {
      const answer = execute();
      this.feed(random() < LOST_ANSWERS ? { type: 'failed' } : answer, random() * LATENCY_MS);
    });
  }
}
