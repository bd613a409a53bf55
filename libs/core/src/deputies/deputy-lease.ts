/**
 * The lease of one method on this node, as the answers of the leader give it (L24).
 *
 *   state      granted   steps down, or the lease ends   its work has ended
 *   idle       held
 *   held       held      draining
 *   draining                                             idle
 */
import type { Eagerness, Guarantee, Instant, LossReason } from '@nest-cluster/protocol';
import { isExiting } from '../support/last-will.js';
import type {
  LeadershipListener,
  LeadershipProvider,
  LeadershipSelf,
  LeaderView,
} from '../backend/leadership-provider.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';

type State =
  | { readonly type: 'idle' }
  | { readonly type: 'held'; readonly token: number; readonly until: number; readonly wallUntil: number }
  | { readonly type: 'draining'; readonly token: number };

export class DeputyLease implements LeadershipProvider {
  readonly name = 'deputy';
  state: State = { type: 'idle' };
  isEager = true;
  /** The deputy that the leader has named last. */
  named: LeaderView | null = null;
  private self: LeadershipSelf | undefined;
  private listener: LeadershipListener | undefined;
  private timer: Cancel | undefined;

  /** `ended` is called when the leader may give the method to another node. */
  constructor(
    private readonly main: Pick<NodeLeadership, 'guarantee' | 'leader'>,
    private readonly runtime: Runtime,
    private readonly ended: () => void,
  ) {}

  get guarantee(): Guarantee {
    return this.main.guarantee;
  }

  async start(self: LeadershipSelf, listener: LeadershipListener): Promise<void> {
    [this.self, this.listener] = [self, listener];
  }

  /** The lease counts from before the report was `sent`. */
  grant(token: number, sent: Instant, leaseMs: number): void {
    const { state, runtime } = this;
    const [until, wallUntil] = [sent.mono + leaseMs, sent.wall + leaseMs];
    if (
      state.type === 'draining' ||
      (state.type === 'held' && state.token !== token) ||
      runtime.mono() >= until
    )
      return;
    this.state = { type: 'held', token, until, wallUntil };
    this.timer?.();
    this.timer = runtime.background(Math.ceil(until - runtime.mono()), () => this.end('expired'));
    if (state.type === 'idle') this.listener?.acquired(token);
  }

  leadsUntil(token?: number): number {
    const { state } = this;
    if (state.type !== 'held' || isExiting() || (token !== undefined && token !== state.token)) return 0;
    return this.runtime.wall() < state.wallUntil ? state.until : 0;
  }

  token(): number {
    return this.state.type === 'held' ? this.state.token : 0;
  }

  leader(): LeaderView | null {
    const { state, self, named } = this;
    if (state.type === 'held' && self)
      return { name: self.name, incarnation: self.incarnation, token: state.token };
    return named?.token === this.main.leader?.token ? named : null;
  }

  stepDown(): void {
    this.end('steppedDown');
  }

  setEagerness(eagerness: Eagerness): void {
    this.isEager = eagerness === 'normal';
  }

  workEnded(token: number): void {
    if (this.state.type !== 'draining' || this.state.token !== token) return;
    this.state = { type: 'idle' };
    this.ended();
  }

  async stop(): Promise<void> {
    this.end('leaving');
  }

  end(reason: LossReason): void {
    const { state } = this;
    if (state.type !== 'held') return;
    this.timer?.();
    this.state = { type: 'draining', token: state.token };
    this.listener?.lost(state.token, reason);
  }
}
