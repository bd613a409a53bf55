/** One election by name for its `Leadership`. The state machine of all elections decides. */
import type { Eagerness, Guarantee, OpenRole } from '@nest-cluster/protocol';
import type {
  LeadershipListener,
  LeadershipProvider,
  LeadershipSelf,
  LeaderView,
} from '../backend/leadership-provider.js';
import type { Runtime } from '../support/runtime.js';
import type { ElectionDriver } from './election-driver.js';
import { REGISTERS } from '../leadership/named-leadership.js';

export class RegisterElection implements LeadershipProvider {
  readonly name = REGISTERS;

  constructor(
    private readonly election: string,
    private readonly driver: ElectionDriver,
    private readonly guaranteeNow: () => Guarantee,
    private readonly runtime: Runtime,
    private readonly role?: OpenRole,
  ) {}

  get guarantee(): Guarantee {
    return this.guaranteeNow();
  }

  async start(_self: LeadershipSelf, listener: LeadershipListener): Promise<void> {
    this.driver.enter(this.election, listener, this.role);
  }

  leadsUntil(token?: number): number {
    const lease = this.driver.machine.lease(this.election);
    const isOther = token !== undefined && token !== lease.token;
    return isOther || this.runtime.wall() >= lease.wallUntil ? 0 : lease.until;
  }

  token(): number {
    return this.driver.machine.lease(this.election).token;
  }

  leader(): LeaderView | null {
    return this.driver.machine.leader(this.election);
  }

  stepDown(): void {
    this.driver.feed({ type: 'stepDown', election: this.election });
  }

  setEagerness(eagerness: Eagerness): void {
    if (eagerness !== 'normal') this.driver.feed({ type: eagerness === 'last' ? 'goLast' : 'leave' });
  }

  workEnded(token: number): void {
    this.driver.feed({ type: 'workEnded', election: this.election, token });
  }

  async stop(): Promise<void> {
    this.driver.forget(this.election);
  }
}
