/**
 * Simulates an hour of an election in seconds: candidates with separate clocks, one record on a server with
 * compare-and-swap, and random faults. Only the simulation knows the true time. The `LeaseEnvironment` defines
 * candidates and server.
 */
import { seededRandom, type LeaseTiming } from '@nest-cluster/protocol';
import { HaltingClock } from './halting-clock.js';

/** A simulated candidate for a lease. */
export interface LeaseCandidate {
  /** Name of the node. */
  readonly name: string;
  /** Clocks of its machine. */
  readonly clock: HaltingClock;
  /** False after a crash or a stop. */
  isAlive: boolean;
  /** Result of `isLeader()` at this moment. */
  leads(): boolean;
  /** Makes it stop leading. */
  stepDown(): void;
  /** Stops it regularly. */
  stop(): void;
  /** Kills its process. */
  crash(): void;
  /** Disconnects it from the server. */
  cut(isCut: boolean): void;
  /** Pauses its process or machine. */
  halt(): void;
  /** Resumes it. Messages and timers that became due are handled in any order. */
  wake(): void | Promise<void>;
}

/** Current faults of the server and the network. The environment must simulate them. */
export interface LeaseFaults {
  /** Fraction of failing requests. */
  failing: number;
  /** Maximum latency of requests and responses, in milliseconds. */
  slowMs: number;
  /** Watches stay open without sending data. */
  isSilent: boolean;
}

/** The server, the network and the candidates of a simulation. */
export interface LeaseEnvironment {
  /** Starts another candidate. */
  start(name: string, clock: HaltingClock): LeaseCandidate;
  /** Deletes the record. */
  remove(): void;
  /** Changes the record without a renewal. */
  touch(): void;
  /** Removes the holder from the record. */
  empty(): void;
  /** Additional faults. Each function starts one for a duration in milliseconds of true time. */
  readonly faults: readonly ((ms: number) => void)[];
  /** Resolves when no real-time work is pending. */
  settle(): void | Promise<void>;
}

/** Options of a `LeaseElection`. */
export interface LeaseElectionOptions {
  /** The same seed causes the same faults. */
  readonly seed: number;
  /** Times of all candidates. */
  readonly timing: LeaseTiming;
  /** Number of candidates. */
  readonly candidates: number;
  /** Maximum drift of the clocks, as a fraction; default 0.01, the margin of the lease. */
  readonly drift?: number;
}

/** Interval at which the number of leaders is checked, in milliseconds. */
const SAMPLE_MS = 100;

/** Interval at which another program changes the record, in milliseconds. */
const TOUCH_MS = 500;

type Act = () => void | Promise<void>;

/** An election for a lease with random faults, in virtual time. Checks that at most one candidate leads. */
export class LeaseElection {
  /** True time in milliseconds. */
  now = 0;
  /** Time without a leader, in milliseconds. */
  leaderlessMs = 0;
  /** Violated rules. */
  readonly violations: string[] = [];
  /** Fencing tokens of all terms. */
  readonly tokens: number[] = [];
  /** Current faults of the server and the network. */
  readonly faults: LeaseFaults = { failing: 0, slowMs: 0, isSilent: false };
  /** Random numbers of this run. */
  readonly random: () => number;
  /** Times of all candidates. */
  readonly timing: LeaseTiming;
  /** All candidates that are alive, and some that are not. */
  candidates: readonly LeaseCandidate[] = [];
  private readonly schedule: { readonly at: number; readonly act: Act }[] = [];
  private readonly environment: LeaseEnvironment;
  private calmSince = 0;
  private sampledAt = 0;

  constructor(
    private readonly options: LeaseElectionOptions,
    environment: (election: LeaseElection) => LeaseEnvironment,
  ) {
    this.random = seededRandom(options.seed);
    this.timing = options.timing;
    this.environment = environment(this);
  }

  /**
   * Runs for the given true time in milliseconds, with a fault every few seconds, or until a rule is
   * violated.
   */
  async run(ms: number): Promise<this> {
    for (let index = 0; index < this.options.candidates; index++) this.start(`pod-${index}`);
    const nextFault = (): void =>
      void this.in(2_000 + this.random() * 28_000, () => (this.fault(), nextFault()));
    nextFault();
    await this.environment.settle();
    while (this.violations.length === 0) {
      let index = 0;
      this.schedule.forEach(
        (entry, each) => (index = entry.at < (this.schedule[index]?.at ?? 0) ? each : index),
      );
      const [entry] = this.schedule.splice(index, 1);
      this.sampleUntil(Math.min(entry?.at ?? ms, ms));
      if (entry === undefined || entry.at > ms) break;
      this.now = Math.max(this.now, entry.at);
      await entry.act();
      await this.environment.settle();
      this.checkOne();
    }
    return this;
  }

  /** Schedules the function. Returns a function that cancels it. */
  in(ms: number, act: Act): () => void {
    const entry = { at: this.now + ms, act };
    this.schedule.push(entry);
    return () => {
      const index = this.schedule.indexOf(entry);
      if (index >= 0) this.schedule.splice(index, 1);
    };
  }

  /** Starts a candidate with this name. */
  start(name: string): void {
    const { drift = 0.01 } = this.options;
    const rate = 1 - drift + this.random() * 2 * drift;
    const clock = new HaltingClock(rate, this.now, this.random, this.timing.leaseMs * 0.9);
    this.candidates = [...this.candidates, this.environment.start(name, clock)];
  }

  /** A candidate reports a new term. */
  acquired(token: number): void {
    if (token <= (this.tokens.at(-1) ?? 0)) this.violate(`L3: token ${token} does not grow`);
    this.tokens.push(token);
  }

  /** The candidate stopped by itself. Another one replaces it. */
  stopped(candidate: LeaseCandidate): void {
    candidate.isAlive = false;
    this.in(this.random() * 2_000, () => this.start(candidate.name));
  }

  private checkOne(): void {
    const leaders = this.candidates.filter((each) => this.isLeader(each));
    if (leaders.length > 1) this.violate(`L1: ${leaders.map(({ name }) => name).join(' and ')} lead`);
  }

  private isLeader(candidate: LeaseCandidate): boolean {
    return candidate.isAlive && !candidate.clock.isAsleep && candidate.leads();
  }

  private fault(): void {
    const alive = this.candidates.filter(({ isAlive }) => isAlive);
    const some = alive[Math.floor(this.random() * alive.length)];
    const leader = alive.find((each) => this.isLeader(each));
    const victim = this.random() < 0.6 ? (leader ?? some) : some;
    if (victim === undefined) return;
    const ms = this.random() * (this.random() < 0.7 ? 5_000 : 40_000);
    const faults = [
      ...this.serverFaults(ms),
      ...this.victimFaults(victim, ms),
      () => this.environment.remove(),
      () => {
        for (let at = 0; at < ms; at += TOUCH_MS) this.in(at, () => this.environment.touch());
      },
      () => this.environment.empty(),
      ...this.environment.faults.map((begin) => () => {
        begin(ms);
        this.disturb(ms);
      }),
    ];
    faults[Math.floor(this.random() * faults.length)]?.();
    this.disturb(0);
  }

  private serverFaults(ms: number): readonly (() => void)[] {
    const { faults } = this;
    const during = (begin: Partial<LeaseFaults>, end: Partial<LeaseFaults>) => () => {
      Object.assign(faults, begin);
      this.in(ms, () => void Object.assign(faults, end));
      this.disturb(ms);
    };
    return [
      during({ failing: this.random() }, { failing: 0 }),
      during({ failing: 1 }, { failing: 0 }),
      during({ slowMs: this.random() * 6_000 }, { slowMs: 0 }),
      during({ isSilent: true }, { isSilent: false }),
    ];
  }

  private victimFaults(victim: LeaseCandidate, ms: number): readonly (() => void)[] {
    const resume = (): void | Promise<void> => {
      victim.clock.resume(this.now);
      this.checkOne();
      return victim.wake();
    };
    const halt = (begin: () => void) => () => {
      begin();
      victim.halt();
      this.in(ms, resume);
      this.disturb(ms);
    };
    return [
      () => {
        victim.cut(true);
        this.in(ms, () => victim.cut(false));
        this.disturb(ms);
      },
      halt(() => victim.clock.pause()),
      halt(() => victim.clock.suspend(this.now)),
      () => victim.stepDown(),
      () => victim.stop(),
      () => this.crash(victim),
      // The pod was force-deleted: its controller starts a new one while the process still runs.
      () => (this.start(victim.name), this.in(30_000, () => this.crash(victim, false))),
      () => {
        const wallOffset = (this.random() - 0.5) * this.timing.leaseMs * 0.9;
        // No node could detect a suspend during which its wall clock was set back.
        if (!victim.clock.isAsleep) victim.clock.wallOffset = wallOffset;
      },
    ];
  }

  private crash(victim: LeaseCandidate, comesBack = true): void {
    if (!victim.isAlive) return;
    victim.isAlive = false;
    victim.crash();
    this.disturb(0);
    if (comesBack) this.in(this.random() * 3_000, () => this.start(victim.name));
    this.candidates = this.candidates.filter(({ isAlive }) => isAlive);
  }

  /** Allows a time without a leader, in milliseconds. */
  private disturb(ms: number): void {
    this.calmSince = Math.max(this.calmSince, this.now + ms);
  }

  private sampleUntil(end: number): void {
    for (; this.sampledAt < end; this.sampledAt += SAMPLE_MS) {
      this.now = Math.max(this.now, this.sampledAt);
      this.checkOne();
      this.checkLeader();
    }
  }

  /** There must be a leader after two leases without faults. */
  private checkLeader(): void {
    if (this.candidates.some((each) => this.isLeader(each))) return;
    this.leaderlessMs += SAMPLE_MS;
    const calm = this.now - this.calmSince;
    if (calm > this.timing.leaseMs * 2.5)
      this.violate(`L6: there is no leader after ${calm} ms without faults`);
  }

  private violate(what: string): void {
    this.violations.push(`seed ${this.options.seed}, ${(this.now / 1000).toFixed(1)} s: ${what}`);
  }
}
