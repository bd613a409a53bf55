/**
 * A leadership provider for every system that can store a `LeaseRegister`. `LeaseMachine` makes the decisions,
 * and `LeaseDriver` executes them.
 *
 * L2: `leadsUntil()` compares both clocks on every call (T2). L8: renewals run on the application's main
 * thread, so a blocked application loses the lease.
 */
import type {
  LeadershipListener,
  LeadershipProvider,
  LeadershipSelf,
  LeaderView,
  ListKeeper,
} from '../backend/leadership-provider.js';
import { isExiting } from '../support/last-will.js';
import type { LeaseServer } from '../backend/lease-register.js';
import { BACKGROUND_RUNTIME, type BackgroundRuntime } from '../support/runtime.js';
import { ElectionSweep } from './election-sweep.js';
import { keepGate } from './gate-keeper.js';
import { LeaseDriver } from './lease-driver.js';
import { LimitLog } from './limit-log.js';
import { GATE } from './named-leases.js';
import { SharedServer } from './shared-server.js';
import type { Eagerness } from '@nest-cluster/protocol';

/**
 * A provider for `leadership.provider` that keeps the lease in another system. `name` is shown in logs and
 * status, such as `redis-lease`. Elections by name share the connection.
 *
 * `connect` receives the name of the cluster. It is called at each start, and the node does not start if it rejects. It should only reject invalid
 * settings: if the system cannot be reached yet, `read` and `write` are repeated.
 */
export function registerLease(
  name: string,
  connect: (cluster: string) => Promise<LeaseServer> | LeaseServer,
): LeadershipProvider {
  return new RegisterLease(name, new SharedServer(connect));
}

export class RegisterLease implements LeadershipProvider {
  readonly honours = ['priority', 'candidate'] as const;
  readonly listKeeper: ListKeeper = {
    keep: (token, list) => this.driver?.take({ type: 'keepList', token, list }),
    leaseMs: () => this.server?.leaseMs ?? Infinity,
  };
  private server: LeaseServer | undefined;
  private driver: LeaseDriver | undefined;
  private sweep: ElectionSweep | undefined;
  private needsGate = false;
  private gate: AbortController | undefined;

  constructor(
    readonly name: string,
    private readonly shared: SharedServer,
    private readonly runtime: BackgroundRuntime = BACKGROUND_RUNTIME,
    /** Name of the election; undefined for the cluster's leader. */
    private readonly ofElection?: string,
    /** Only the first start may find the name free. */
    private isNew = false,
  ) {}

  get guarantee(): 'engine' | 'best-effort' {
    return this.server?.guarantee ?? 'engine';
  }

  get limits(): readonly string[] {
    return this.server?.limits ?? [];
  }

  /** For another node. Several nodes of one process may have the same options (N3). */
  copy(runtime: BackgroundRuntime = this.runtime): RegisterLease {
    return new RegisterLease(this.name, this.shared.copy(), runtime, this.ofElection);
  }

  forElection(name: string): RegisterLease {
    return new RegisterLease(this.name, this.shared, this.runtime, name);
  }

  forNewElection(name: string): RegisterLease {
    return new RegisterLease(this.name, this.shared, this.runtime, name, true);
  }

  expectNewElections(): void {
    const { server, runtime } = this;
    this.needsGate = true;
    if (this.gate !== undefined || server?.elections === undefined) return;
    this.gate = new AbortController();
    const record = this.shared.shareLeases(server, runtime).openRecord(GATE);
    void keepGate(record, server.leaseMs, this.gate.signal, runtime);
  }

  async start(self: LeadershipSelf, listener: LeadershipListener): Promise<void> {
    await this.stop();
    const server = await this.shared.enter(self.cluster);
    this.server = server;
    const named = this.shared.shareLeases(server, this.runtime);
    const register =
      this.ofElection === undefined ? server.register() : named.register(this.ofElection, this.isNew);
    this.isNew = false;
    if (this.ofElection === undefined && server.elections) {
      this.sweep = new ElectionSweep(named, server.elections, this.runtime);
      void this.sweep.run(() => this.leadsUntil() > 0);
    }
    // Elections by name have the same limits.
    const limitLog = this.ofElection === undefined ? new LimitLog('ClusterLeadership', this.name) : undefined;
    const answered = (): void => limitLog?.note(server);
    const runtime = this.ofElection === undefined ? this.runtime : named.runtime;
    this.driver = new LeaseDriver(register, server.leaseMs, self, listener, runtime, answered);
    this.driver.start();
    if (this.needsGate) this.expectNewElections();
  }

  followsItself(): boolean {
    return this.driver?.machine.followsItself === true;
  }

  leadsUntil(token?: number): number {
    const { until = 0, wallUntil = 0, token: granted = 0 } = this.driver?.grant ?? {};
    if (until === 0 || isExiting() || (token !== undefined && token !== granted)) return 0;
    const now = this.runtime.clocks();
    return now.mono < until && now.wall < wallUntil ? until : 0;
  }

  token(): number {
    return this.driver?.grant.token ?? 0;
  }

  leader(): LeaderView | null {
    return this.driver?.leader ?? null;
  }

  stepDown(): void {
    this.driver?.take({ type: 'stepDown' });
  }

  setEagerness(eagerness: Eagerness): void {
    this.driver?.take({ type: 'eagerness', eagerness });
  }

  workEnded(token: number): void {
    this.driver?.take({ type: 'workEnded', token });
  }

  async stop(): Promise<void> {
    const { driver } = this;
    this.sweep?.stop();
    this.gate?.abort();
    this.gate = undefined;
    await driver?.stop();
    if (driver === undefined || this.driver !== driver) return;
    this.driver = undefined;
    this.server = undefined;
    await this.shared.exit();
  }
}
