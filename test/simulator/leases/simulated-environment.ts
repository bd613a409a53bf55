/**
 * Simulates only the state machines, with a minimal register and network. Fast enough for many hours, and for
 * mutations that the checks must detect.
 */
import type { LeaseChange, LeaseState } from '@nest-cluster/core';
import {
  LeaseMachine,
  NO_GRANT,
  type LeaseEffect,
  type LeaseGrant,
  type LeaseInput,
  type LeaseRecord,
} from '@nest-cluster/protocol';
import { MemoryLeaseServer } from '@nest-cluster/testing/internal';
import type { HaltingClock } from './halting-clock.js';
import type { LeaseElection, LeaseEnvironment, LeaseCandidate } from './lease-election.js';

/** Broken rules of the server or the candidates. */
export type LeaseMutant =
  /** A restarted node counts as the same holder. */
  | 'incarnationless'
  /** Writes succeed without comparison. */
  | 'unchecked'
  /** A missing record, or one without a holder, counts as released. */
  | 'absentIsFree'
  | 'emptyIsFree'
  /** The holder leads for longer than others wait. */
  | 'overlong'
  /** The holder ignores its wall clock. */
  | 'wallBlind'
  /** No candidate knows that another server answers. */
  | 'eraless';

/** The state machines with a register in memory. */
export class SimulatedEnvironment implements LeaseEnvironment {
  readonly server: MemoryLeaseServer;
  readonly faults;
  private lives = 0;

  constructor(
    readonly election: LeaseElection,
    /** Breaks a rule, to verify that the checks detect it. */
    readonly mutant?: LeaseMutant,
  ) {
    const { random, timing } = election;
    this.server = new MemoryLeaseServer(timing.leaseMs);
    void this.server.register().watch((lease) => this.announce(lease), new AbortController().signal);
    this.faults = [
      (ms: number) => {
        const failOver = this.server.cutReplica();
        election.in(Math.min(ms, random() * timing.leaseMs), failOver);
      },
    ];
  }

  start(name: string, clock: HaltingClock): LeaseCandidate {
    const { timing, random } = this.election;
    const life = String(this.lives++).padStart(4, '0');
    const self = { name, incarnation: this.mutant === 'incarnationless' ? name : life };
    const wrong = this.mutant === 'overlong' ? { ...timing, deadlineMs: timing.leaseMs * 1.2 } : timing;
    const machine = new LeaseMachine({ ...self, candidate: true, rank: () => 0 }, wrong, random);
    const candidate = new MachineCandidate(this, name, clock, machine);
    candidate.take({ type: 'tick' });
    return candidate;
  }

  remove(): void {
    this.server.register().remove();
  }

  touch(): void {
    this.server.register().edit({});
  }

  empty(): void {
    this.server.register().edit({ holder: null, isGivenBack: false });
  }

  settle(): void {
    // Nothing here needs real time.
  }

  read(): LeaseState {
    const { mutant } = this;
    const { lease, era } = this.server.register().state();
    if (mutant === 'eraless') return { lease: lease && { ...lease, era: undefined } };
    if (mutant === 'absentIsFree' && lease === null)
      return {
        lease: { version: 'none', holder: null, isGivenBack: true, token: 0, durationMs: 0, era },
        era,
      };
    if (mutant === 'emptyIsFree' && lease?.holder === null)
      return { lease: { ...lease, isGivenBack: true }, era };
    return { lease, era };
  }

  write(change: LeaseChange): LeaseInput {
    const { mutant } = this;
    const register = this.server.register();
    const now = register.state();
    const lease = register.replace({
      ...change,
      base: mutant === 'unchecked' ? now.lease : change.base?.version === 'none' ? null : change.base,
      era: mutant === 'eraless' ? now.era : change.era,
    });
    if (lease === 'conflict') return { type: 'conflict' };
    return { type: 'written', lease: mutant === 'eraless' ? { ...lease, era: undefined } : lease };
  }

  private announce(lease: LeaseRecord | null): void {
    const { candidates, random, faults } = this.election;
    const known = this.mutant === 'eraless' && lease ? { ...lease, era: undefined } : lease;
    for (const candidate of candidates) {
      if (!(candidate instanceof MachineCandidate) || faults.isSilent || candidate.isCut) continue;
      // Late and out of order.
      const late = random() * (random() < 0.9 ? 50 : 3_000);
      this.election.in(late, () => candidate.take({ type: 'noticed', lease: known }));
    }
  }
}

class MachineCandidate implements LeaseCandidate {
  isAlive = true;
  isCut = false;
  private grant: LeaseGrant = NO_GRANT;
  /** Inputs that arrive during a pause. */
  private readonly inbox: LeaseInput[] = [];
  private callOff: () => void = () => undefined;

  constructor(
    private readonly environment: SimulatedEnvironment,
    readonly name: string,
    readonly clock: HaltingClock,
    private readonly machine: LeaseMachine,
  ) {}

  leads(): boolean {
    const { mono, wall } = this.clock.read(this.environment.election.now);
    return (
      mono < this.grant.until && (this.environment.mutant === 'wallBlind' || wall < this.grant.wallUntil)
    );
  }

  stepDown(): void {
    this.take({ type: 'stepDown' });
  }

  stop(): void {
    this.take({ type: 'stop' });
  }

  crash(): void {
    this.callOff();
  }

  cut(isCut: boolean): void {
    this.isCut = isCut;
  }

  halt(): void {
    this.callOff();
  }

  wake(): void {
    const inputs: LeaseInput[] = [...this.inbox.splice(0), { type: 'tick' }];
    if (this.environment.election.random() < 0.5) inputs.reverse();
    for (const input of inputs) this.take(input);
  }

  take(input: LeaseInput): void {
    if (!this.isAlive) return;
    if (this.clock.isHalted) {
      if (input.type !== 'tick') this.inbox.push(input);
      return;
    }
    const { election } = this.environment;
    for (const effect of this.machine.step(input, this.clock.read(election.now))) this.perform(effect);
    this.callOff();
    const wait = this.machine.nextDeadline() - this.clock.read(election.now).mono;
    if (wait === Infinity) return;
    this.callOff = election.in(Math.max(wait, 1) / this.clock.rate, () => this.take({ type: 'tick' }));
  }

  private perform(effect: LeaseEffect): void {
    const { environment } = this;
    const { election } = environment;
    switch (effect.type) {
      case 'read':
        return this.request(() => ({ type: 'read', ...environment.read() }));
      case 'write':
        return this.request(() => environment.write(effect.change));
      case 'grant':
        this.grant = effect.grant;
        return;
      case 'acquired':
        return election.acquired(effect.token);
      case 'lost':
        // Work ends at once or after some time.
        return void election.in(election.random() < 0.5 ? 0 : election.random() * 3_000, () =>
          this.take({ type: 'workEnded', token: effect.token }),
        );
      case 'leader':
      case 'stuck':
        return;
      case 'stopped':
        return election.stopped(this);
    }
  }

  /**
   * Requests and responses can be late, lost, or rejected. If only the response is lost, the server has
   * executed the request.
   */
  private request(serve: () => LeaseInput): void {
    const { election } = this.environment;
    const { random, timing, faults } = election;
    const delay = (): number => 1 + random() * 20 + random() * faults.slowMs;
    let isAnswered = false;
    const answer = (input: LeaseInput): void => {
      if (!isAnswered) this.take(input);
      isAnswered = true;
    };
    election.in(timing.requestTimeoutMs, () => answer({ type: 'failed' }));
    if (this.isCut) return;
    const isRefused = random() < faults.failing;
    const isLost = random() < faults.failing / 2;
    election.in(delay(), () => {
      const input: LeaseInput = isRefused
        ? { type: 'failed', ...(random() < 0.3 && { retryAfterMs: 1_000 }) }
        : serve();
      if (!isLost && !this.isCut) election.in(delay(), () => answer(input));
    });
  }
}
