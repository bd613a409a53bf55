/** Rate limits that all nodes share (Z3 to Z5). */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, REGISTER_DEFAULTS, TransientMap } from '@nest-cluster/protocol';
import { Samples } from '../support/samples.js';
import type { Durations } from '../support/durations.js';
import type { Cancel } from '../support/runtime.js';
import { Decisions } from '../coordination/decisions.js';
import { watchAbort } from '../coordination/run-waits.js';
import { LocalNode } from '../node/local-node.js';
import { traced } from '../telemetry/traced.js';
import { RateCall } from './rate-call.js';
import { RateEntries } from './rate-entries.js';
import { RateLimitError } from './rate-limit-error.js';
import {
  checkedPause,
  checkRateKey,
  rateRequestOf,
  type RateLimitOptions,
  type RateRequest,
} from './rate-options.js';
import { RateQueue } from './rate-queue.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { OWN_EVENTS } from '../node/tokens.js';
import type { Duration, WithDurations } from '../support/duration-options.js';
import { MissedTurns } from './missed-turns.js';

/** The answer of `tryTake()`. */
export interface RateLimitResult {
  /** True if the call has got a turn, and may begin now. */
  readonly allowed: boolean;
  /** Time until the next free turn, in milliseconds; 0 if the call is allowed. */
  readonly retryAfterMs: number;
}

/** Counters of this node's calls to the rate limiter. */
export interface RateLimitCounters {
  /** Number of calls that got a turn. */
  readonly allowed: number;
  /** Number of calls whose turn was too far away. */
  readonly refused: number;
  /** Number of calls that were aborted, or got no decision. */
  readonly failed: number;
  /** Number of turns that this node gave alone, by `localLimit`. */
  readonly local: number;
  /** Number of calls that wait now. */
  readonly waiting: number;
  /** How long the allowed calls waited. */
  readonly waitSeconds: Durations;
}

/** The other half is left to the application's own updates. */
const CALLS_MAX = REGISTER_DEFAULTS.callsMax / 2;

/**
 * Paces calls across all nodes, such as ten calls a second to another API. Inject it anywhere. `take()` waits for a turn, and
 * `tryTake()` says whether one is free now.
 */
@Injectable()
export class ClusterRateLimiter {
  private readonly calls = new TransientMap<number, RateCall>();
  private readonly queues = new TransientMap<string, RateQueue>();
  private readonly missed = new MissedTurns();
  private readonly counts = { allowed: 0, refused: 0, failed: 0 };
  private readonly waits = new Samples();
  private lastId = 0;
  /** A shutdown has no time left for calls that wait. */
  private isLeaving = false;

  constructor(
    @Inject(RateEntries) private readonly entries: RateEntries,
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(LocalNode) node: LocalNode,
    /** @internal */
    @Inject(OWN_EVENTS) readonly events?: EventDispatcher,
  ) {
    this.followShutdown(node);
  }

  /**
   * Resolves when it is this call's turn. Rejects with a `RateLimitError` as soon as that is more than `waitMs` away. Rejects like a
   * conditional write if the cluster cannot decide.
   */
  async take(key: string, options: WithDurations<RateLimitOptions>): Promise<void> {
    const request = rateRequestOf(key, options);
    const waitMs = this.isLeaving ? 0 : request.waitMs;
    const retryAfterMs = await traced('rate limit wait', {}, () => this.askForTurn(request, waitMs));
    if (retryAfterMs > 0) throw waitMs < request.waitMs ? leaving() : new RateLimitError(key, retryAfterMs);
  }

  /** Takes a turn if one is free now. A refused call uses nothing. Rejects like a conditional write if the cluster cannot decide. */
  async tryTake(key: string, options: WithDurations<RateLimitOptions>): Promise<RateLimitResult> {
    const retryAfterMs = await this.askForTurn(rateRequestOf(key, options), 0);
    return { allowed: retryAfterMs === 0, retryAfterMs };
  }

  /**
   * Gives no turn for `ms` milliseconds, on any node, for example after a response with status 429. It never shortens another pause.
   * A text needs a unit, because `Retry-After` counts seconds.
   */
  pause(key: string, ms: Duration): Promise<void> {
    return this.decisions.turn.run(async () => this.entries.pauseKey(key, checkedPause(key, ms)));
  }

  /** Forgets the used turns and the pause of a key, on all nodes. A whole burst is free again. Rejects like a conditional write. */
  reset(key: string): Promise<void> {
    return this.decisions.turn.run(async () => {
      checkRateKey(key);
      await this.entries.resetKey(key);
    });
  }

  /** Reads the counters, for metrics. */
  counters(): RateLimitCounters {
    return {
      ...this.counts,
      local: this.entries.localTurns,
      waiting: this.calls.size,
      waitSeconds: this.waits.read(),
    };
  }

  private async askForTurn(request: RateRequest, waitMs: number): Promise<number> {
    const { decisions, counts } = this;
    const since = decisions.runtime.mono();
    const result = decisions.track(() =>
      decisions.budget.admit('turn', request.key.length, () => this.runCall(request, since + waitMs)),
    );
    const retryAfterMs = await result.catch(() => undefined);
    if (retryAfterMs === 0) {
      counts.allowed++;
      this.waits.add(decisions.runtime.mono() - since);
      return 0;
    }
    counts[retryAfterMs === undefined ? 'failed' : 'refused']++;
    // Only these results may wait for the event loop. A call that was found punctual must not be held back.
    return decisions.turn.spend(result);
  }

  private async runCall(request: RateRequest, until: number): Promise<number> {
    const { signal } = request;
    signal?.throwIfAborted();
    if (this.calls.size >= CALLS_MAX)
      throw new ClusterError(
        'CLUSTER_BUSY',
        `${CALLS_MAX} calls of this node wait for a rate limit; start fewer at once`,
      );
    const id = ++this.lastId;
    const call = new RateCall(request, until);
    this.calls.set(id, call);
    const stopWatch = watchAbort(signal, (reason) => call.fail(reason));
    try {
      this.findQueue(request).addCall(call);
      const retryAfterMs = await call.result;
      signal?.throwIfAborted();
      return retryAfterMs;
    } finally {
      stopWatch?.();
      this.calls.delete(id);
    }
  }

  private findQueue({ key, localRate }: RateRequest): RateQueue {
    const { queues, entries, decisions } = this;
    const name = `${localRate ? 'local' : 'shared'} ${key}`;
    const queue =
      queues.get(name) ?? new RateQueue(entries, decisions.runtime, this.missed, () => queues.delete(name));
    queues.set(name, queue);
    return queue;
  }

  /** As with locks, calls from before the shutdown end if they outlast the drain, and later ones at its deadline (N6). */
  private followShutdown(node: LocalNode): void {
    let lastEarlierId = 0;
    let deadline: Cancel | undefined;
    const endAll = (): void => {
      deadline?.();
      this.isLeaving = true;
      this.cancelCalls(this.lastId);
    };
    node.register('rate limits', {
      connect: () => (this.isLeaving = false),
      drain: () => (lastEarlierId = this.lastId),
      handOver: (timeoutMs) => {
        deadline = this.decisions.runtime.after(timeoutMs, endAll);
        this.cancelCalls(lastEarlierId);
      },
      release: endAll,
    });
  }

  private cancelCalls(lastId: number): void {
    const error = leaving();
    for (const [id, call] of this.calls) if (id <= lastId) call.fail(error);
  }
}

function leaving(): ClusterError {
  return new ClusterError('CLUSTER_STOPPED', 'this node leaves the cluster, so the call gets no turn');
}
