/**
 * The claim of this node about itself. If others consider it suspect, degraded, down or left without reason, it
 * refutes that with a higher version (M1). `degraded` while its application makes no progress (M4).
 */
import { isPlausible } from '../../instant.js';
import type { Claim } from '../../message.js';
import type { Address } from '../../node.js';
import type { Disseminator } from './disseminator.js';
import type { MembershipContext } from '../context.js';
import { alive } from '../members/member-record.js';
import type { MemberTransitions } from '../members/member-transitions.js';

export class OwnClaim {
  /** Last reported time without progress of the application, in milliseconds. */
  lagMs = 0;

  constructor(
    private readonly context: MembershipContext,
    private readonly disseminator: Disseminator,
    private readonly transitions: MemberTransitions,
  ) {}

  get version(): number {
    return this.context.table.self.claim.version;
  }

  /** Announces this node with a higher version. */
  raise(above = this.version): void {
    this.announce(above + 1, this.context.table.self.degraded);
  }

  /** Handles what another node claims about this one. Uses only its kind and version. */
  refute(claim: Claim): void {
    const { step, table } = this.context;
    if (!isPlausible(claim.version, step.wall)) return;
    const isWrong = claim.kind !== 'alive' || claim.degraded !== table.self.degraded;
    if (claim.version > this.version || (isWrong && claim.version === this.version))
      this.raise(claim.version);
    if (isWrong && step.from) step.send(step.from, { type: 'gossip', claims: [table.self.claim] });
  }

  /** Announces another address of this node. */
  move(address: Address): void {
    const { table } = this.context;
    table.setInfo(table.self, { ...table.self.node, address });
    this.raise();
    this.transitions.changed(table.self);
  }

  lag(lagMs: number): void {
    const { degradedAfterMs } = this.context.options;
    const { degraded } = this.context.table.self;
    this.lagMs = lagMs;
    // Hysteresis: clears `degraded` at half the threshold.
    const isDegraded = lagMs >= (degraded ? degradedAfterMs / 2 : degradedAfterMs);
    if (isDegraded === degraded) return;
    this.announce(this.version + 1, isDegraded);
    this.transitions.changed(this.context.table.self);
  }

  private announce(version: number, degraded: boolean): void {
    const { table } = this.context;
    const claim = alive(table.self.node, version, degraded);
    table.setClaim(table.self, claim);
    this.disseminator.announce(claim);
  }
}
