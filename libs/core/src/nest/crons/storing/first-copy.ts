/**
 * A node that has just started has no records, and knows only its own methods. A call that needs the rest waits here, and later calls for
 * the same job or handler keep their place behind it.
 */
import { hasFakeTimers, type Runtime } from '../../../ports/runtime.js';
import type { LocalNode } from '../../node/local-node.js';
import type { StoreLimits } from '../../options/cluster-options.js';
import { notReady } from '../../store/store-wait.js';
import { holdsWithin, settlesWithin } from '../../with-timeout.js';

const LOADED_TIMER = setTimeout;

/** Stubs have no mark. The mock timers of `node:test` may be older than this module, and only their name tells them apart. */
function mayTimersStandStill(): boolean {
  return hasFakeTimers() || setTimeout !== LOADED_TIMER || setTimeout.name === 'bound #createTimer';
}

/** The waiting calls for one job or handler. */
interface Line {
  readonly lastTurn: Promise<unknown>;
  /** The end of the last call for the whole job or handler. A `resume()` must not read before its `pause()` has written. */
  readonly lastEnd: Promise<unknown> | undefined;
}

export class FirstCopy {
  /** Set while a call is made in its turn. It may make another one, which keeps that turn. */
  turn: { readonly isFromHook: boolean } | undefined;
  private hasJoined = false;
  private waiting = 0;
  /** All calls share one wait, so that a loop of them does not hold up a lone node for minutes. */
  private deadline: number | undefined;
  private readonly lines = new Map<string, Line>();
  private lastRead: Promise<unknown> = Promise.resolve();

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
    const lines = [...this.lines.values()];
    const earlier = {
      lastTurn: Promise.all([this.lastRead, ...lines.map(({ lastTurn }) => lastTurn)]),
      lastEnd: Promise.all(lines.flatMap(({ lastEnd }) => lastEnd ?? [])),
    };
    this.lastRead = this.awaitTurn(earlier, () => false);
    return this.lastRead.then(call);
  }

  /** Makes the call after the earlier ones for this name. With `isKnown`, it also waits like `read`, until this node knows the name. */
  admit<Result>(name: string, call: () => Promise<Result>, isKnown?: () => boolean): Promise<Result> {
    const earlier = this.lines.get(name);
    const isEarly = isKnown !== undefined && this.isAwaited();
    if (this.turn || (earlier === undefined && (!isEarly || isKnown()))) return call();
    if (this.waiting >= this.limits.writesMax) return Promise.reject(notReady());
    this.waiting++;
    const turn = { isFromHook: !this.node.isOpen };
    const lastTurn = this.awaitTurn(earlier, isEarly ? isKnown : () => true);
    const result = lastTurn.then(() => {
      if (this.lines.get(name)?.lastTurn === lastTurn) this.lines.delete(name);
      this.turn = turn;
      const made = new Promise<Result>((resolve) => resolve(call()));
      this.turn = undefined;
      this.waiting--;
      return made;
    });
    this.lines.set(name, { lastTurn, lastEnd: isEarly ? Promise.allSettled([result]) : earlier?.lastEnd });
    // The caller gets a promise of its own, so a rejection that it ignores is still unhandled.
    return result.then();
  }

  private awaitTurn(earlier: Line | undefined, isKnown: () => boolean): Promise<unknown> {
    const { runtime } = this;
    const deadline = runtime.mono() + this.limits.writeTimeoutMs;
    const copyDeadline = (this.deadline ??= deadline);
    const turn = Promise.resolve(earlier?.lastTurn)
      .then(() => holdsWithin(copyDeadline - runtime.mono(), () => !this.isAwaited() || isKnown(), runtime))
      .then(() => settlesWithin(deadline - runtime.mono(), Promise.resolve(earlier?.lastEnd), runtime));
    runtime.passTimeFor?.(turn);
    return turn;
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
