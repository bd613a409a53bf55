/**
 * A candidate that runs the complete provider. Its clocks, timers and connections are simulated as in a
 * separate process.
 */
import { RegisterLease, SharedServer, type BackgroundRuntime } from '@nest-cluster/core/internal';
import type {
  HaltingClock,
  LeaseElection,
  LeaseCandidate,
} from '../../../../../test/simulator/leases/index.js';
import type { LoadKubeConfig } from '../../api/kube-access.js';
import { leaseServer } from '../kubernetes-lease.js';
import { StallingRelay } from './stalling-relay.fixture.js';

/** The server and the network, as seen by a candidate. */
export interface Outside {
  readonly election: LeaseElection;
  readonly lease: { readonly namespace: string; readonly name: string };
  readonly serverPort: number;
  /** The server is unreachable. */
  readonly isOut: boolean;
  /** A kubeconfig like that of a pod, for a server at this port. */
  readonly kubeConfig: (port: number) => ReturnType<LoadKubeConfig>;
  /** Must be called on every network activity. */
  readonly moved: () => void;
  /** The simulation waits for this work. */
  readonly wait: (work: Promise<unknown>) => void;
  readonly settle: () => Promise<void>;
}

let lives = 0;

export class ProviderCandidate implements LeaseCandidate {
  isAlive = true;
  private isCut = false;
  private readonly lease: RegisterLease;
  private relay: StallingRelay | undefined;
  /** Timers that became due during a pause. */
  private readonly due: (() => void)[] = [];

  constructor(
    private readonly environment: Outside,
    readonly name: string,
    readonly clock: HaltingClock,
  ) {
    const { timing } = environment.election;
    const options = {
      ...environment.lease,
      leaseSeconds: timing.leaseMs / 1000,
      kubeConfig: () => environment.kubeConfig(this.relay?.port ?? 0),
    };
    const runtime = this.runtime();
    const connect = (cluster: string) => leaseServer(options, {}, cluster, runtime);
    this.lease = new RegisterLease('kubernetes-lease', new SharedServer(connect), runtime);
  }

  async begin(): Promise<void> {
    const { election, serverPort, moved } = this.environment;
    this.relay = await StallingRelay.start(serverPort, moved);
    this.refuse();
    const incarnation = String(lives++).padStart(32, '0');
    await this.lease.start(
      { cluster: 'shop', name: this.name, incarnation, candidate: true, priority: 0, rank: () => 0 },
      {
        acquired: (token) => {
          if (this.isAlive) election.acquired(token);
        },
        // Work ends at once or after some time.
        lost: (token) =>
          void election.in(
            election.random() < 0.5 ? 0 : election.random() * 3_000,
            this.awake(() => this.lease.workEnded(token)),
          ),
        leaderChanged: () => undefined,
      },
    );
  }

  leads(): boolean {
    return this.lease.leadsUntil() > 0;
  }

  stepDown(): void {
    this.awake(() => this.lease.stepDown())();
  }

  stop(): void {
    this.awake(() => {
      void this.lease.stop().then(() => {
        if (!this.isAlive) return;
        this.environment.election.stopped(this);
        this.crash();
      });
    })();
  }

  crash(): void {
    this.isAlive = false;
    if (this.relay) this.environment.wait(this.relay.close());
  }

  cut(isCut: boolean): void {
    this.isCut = isCut;
    this.flow();
  }

  halt(): void {
    this.flow();
  }

  async wake(): Promise<void> {
    const timersFirst = this.environment.election.random() < 0.5;
    if (!timersFirst) {
      this.flow();
      await this.environment.settle();
    }
    for (const act of this.due.splice(0)) this.awake(act)();
    this.flow();
  }

  /** Applies the environment's current state of the server. */
  refuse(): void {
    this.relay?.refuse(this.environment.isOut);
  }

  private flow(): void {
    this.relay?.stall(this.isCut || this.clock.isHalted);
  }

  /** Delays the function while the process is paused, and drops it after a crash. */
  private awake(act: () => void): () => void {
    return () => {
      if (!this.isAlive) return;
      if (this.clock.isHalted) this.due.push(act);
      else act();
    };
  }

  private runtime(): BackgroundRuntime {
    const { election } = this.environment;
    return {
      clocks: () => this.clock.read(election.now),
      random: election.random,
      after: (ms, act) => {
        let isOff = false;
        const unlessOff = (): void => {
          if (!isOff) act();
        };
        const callOff = election.in(Math.max(ms, 1) / this.clock.rate, this.awake(unlessOff));
        return () => {
          isOff = true;
          callOff();
        };
      },
    };
  }
}
