/** A node that has just started has no records, and knows only its own methods. Calls wait here for the rest, in their order. */
import { hasFakeTimers, type Runtime } from '../../../ports/runtime.js';
import type { LocalNode } from '../../node/local-node.js';
import type { StoreLimits } from '../../options/cluster-options.js';
import { notReady } from '../../store/store-wait.js';
import { holdsWithin, settlesWithin } from '../../with-timeout.js';

export class FirstCopy {
  /** Set while a call is made in its turn. It may make another one, which keeps that turn. */
  turn: { readonly isFromHook: boolean } | undefined;
  private hasJoined = false;
  private waiting = 0;
  /** The bootstrap hooks share one wait, so that a loop in them does not hold up the start of a lone node for minutes. */
  private hooksDeadline: number | undefined;
  private lastTurn: Promise<unknown> = Promise.resolve();
  private lastRead = this.lastTurn;
  /** The end of the last call for a whole job or handler. A `resume()` must not read before its `pause()` has written. */
  private lastEnd = this.lastTurn;

  constructor(
    private readonly node: LocalNode,
    private readonly now: { readonly hasJoined: () => boolean; readonly hasStore: () => boolean },
    private readonly limits: StoreLimits,
    private readonly runtime: Runtime,
  ) {
    // A later outage must not make calls wait again.
    const review = (): void => void (this.hasJoined ||= now.hasJoined());
    node.register('first copy of the jobs', { review, viewed: review });
  }

  /** Reads when the copy is there, or after `store.writeTimeoutMs`. It holds back no write, or a dashboard would delay new schedules. */
  read<Result>(call: () => Promise<Result>): Promise<Result> {
    if (this.waiting === 0 && !this.isAwaited()) return call();
    this.lastRead = this.awaitTurn(Promise.all([this.lastRead, this.lastTurn]), () => false);
    return this.lastRead.then(call);
  }

  /** Makes the call after the earlier ones. With `isKnown`, it also waits like `read`, until this node knows what the call names. */
  admit<Result>(call: () => Promise<Result>, isKnown?: () => boolean): Promise<Result> {
    const isEarly = isKnown !== undefined && this.isAwaited();
    if (this.turn || (this.waiting === 0 && !isEarly)) return call();
    if (this.waiting >= this.limits.writesMax) return Promise.reject(notReady());
    this.waiting++;
    const turn = { isFromHook: !this.node.isOpen };
    this.lastTurn = this.awaitTurn(this.lastTurn, isEarly ? isKnown : () => true);
    const result = this.lastTurn.then(() => {
      this.turn = turn;
      const made = new Promise<Result>((resolve) => resolve(call()));
      this.turn = undefined;
      this.waiting--;
      return made;
    });
    if (isEarly) this.lastEnd = Promise.allSettled([result]).then(() => undefined);
    // The caller gets a promise of its own, so a rejection that it ignores is still unhandled.
    return result.then();
  }

  private awaitTurn(before: Promise<unknown>, isKnown: () => boolean): Promise<unknown> {
    const { runtime, lastEnd } = this;
    const deadline = runtime.mono() + this.limits.writeTimeoutMs;
    const copyDeadline = this.node.isOpen ? deadline : (this.hooksDeadline ??= deadline);
    const turn = before
      .then(() => holdsWithin(copyDeadline - runtime.mono(), () => !this.isAwaited() || isKnown(), runtime))
      .then(() => settlesWithin(deadline - runtime.mono(), lastEnd, runtime));
    runtime.passTimeFor?.(turn);
    return turn;
  }

  /** The node joins only after `onModuleInit`, so a wait there would be in vain. With fake timers, it would never end. */
  private isAwaited(): boolean {
    const { node, now } = this;
    if ((this.hasJoined ||= now.hasJoined()) && now.hasStore()) return false;
    if (this.runtime.passTimeFor === undefined && hasFakeTimers()) return false;
    return node.state === 'member' && !node.shutdown.hasBegun;
  }
}
