/** A node that has just started has no records, and knows only its own methods. Calls wait here for the rest, in their order. */
import type { Runtime } from '../../../ports/runtime.js';
import type { LocalNode } from '../../node/local-node.js';
import type { StoreLimits } from '../../options/cluster-options.js';
import { notReady } from '../../store/store-wait.js';
import { holdsWithin, settlesWithin } from '../../with-timeout.js';

export class FirstCopy {
  private hasJoined = false;
  private waiting = 0;
  /** A call that has its turn may make another one, which keeps that turn. */
  private isCalling = false;
  private lastTurn: Promise<unknown> = Promise.resolve();
  /** The end of the last call that has needed the copy. A `resume()` must not read before its `pause()` has written. */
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

  /** Makes the call when the copy is there, or after `store.writeTimeoutMs`. `needsCopy` false: it waits only for earlier calls. */
  admit<Result>(call: () => Promise<Result>, needsCopy = true): Promise<Result> {
    const { runtime, limits } = this;
    const isEarly = needsCopy && this.isAwaited();
    if (this.isCalling || (this.waiting === 0 && !isEarly)) return call();
    if (this.waiting >= limits.writesMax) return Promise.reject(notReady());
    this.waiting++;
    const [deadline, earlier] = [runtime.mono() + limits.writeTimeoutMs, this.lastEnd];
    this.lastTurn = this.lastTurn
      .then(() => holdsWithin(deadline - runtime.mono(), () => !isEarly || !this.isAwaited(), runtime))
      .then(() => settlesWithin(deadline - runtime.mono(), earlier, runtime));
    runtime.passTimeFor?.(this.lastTurn);
    const result = this.lastTurn.then(() => {
      this.isCalling = true;
      const made = new Promise<Result>((resolve) => resolve(call()));
      this.isCalling = false;
      this.waiting--;
      return made;
    });
    if (isEarly) this.lastEnd = Promise.allSettled([result]).then(() => undefined);
    // The caller gets a promise of its own, so a rejection that it ignores is still unhandled.
    return result.then();
  }

  /** The node joins only after `onModuleInit`, so a wait there would be in vain. */
  private isAwaited(): boolean {
    const { node, now } = this;
    if ((this.hasJoined ||= now.hasJoined()) && now.hasStore()) return false;
    return node.state === 'member' && !node.shutdown.hasBegun;
  }
}
