/** A node that has just started has no records, and knows only its own methods. A call that needs the rest waits here. */
import { hasFakeTimers, type Runtime } from '../../../ports/runtime.js';
import type { LocalNode } from '../../node/local-node.js';
import type { StoreLimits } from '../../options/cluster-options.js';
import { holdsWithin } from '../../with-timeout.js';

const LOADED_TIMER = setTimeout;

/** Stubs have no mark. The mock timers of `node:test` may be older than this module, and only their name tells them apart. */
function mayTimersStandStill(): boolean {
  return hasFakeTimers() || setTimeout !== LOADED_TIMER || setTimeout.name === 'bound #createTimer';
}

export class FirstCopy {
  private hasJoined = false;
  /** All calls share one wait, so that a loop of them does not hold up a lone node for minutes. */
  private deadline: number | undefined;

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

  /** Resolves when the copy is there, when this node knows enough, or after `store.writeTimeoutMs`. Undefined if that is so already. */
  wait(isKnown = (): boolean => false): Promise<unknown> | undefined {
    const { runtime } = this;
    const isOver = (): boolean => !this.isAwaited() || isKnown();
    if (isOver()) return undefined;
    this.deadline ??= runtime.mono() + this.limits.writeTimeoutMs;
    const wait = holdsWithin(this.deadline - runtime.mono(), isOver, runtime);
    runtime.passTimeFor?.(wait);
    return wait;
  }

  /** The node joins only after `onModuleInit`, so a wait there would be in vain. With fake timers, it would never end. */
  private isAwaited(): boolean {
    const { node, now, runtime } = this;
    if ((this.hasJoined ||= now.hasJoined()) && now.hasStore()) return false;
    if (runtime.mono() >= (this.deadline ?? Infinity)) return false;
    if (runtime.passTimeFor === undefined && mayTimersStandStill()) return false;
    return node.state === 'member' && !node.shutdown.hasBegun;
  }
}
