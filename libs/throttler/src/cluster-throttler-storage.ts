/** The storage of `@nestjs/throttler` on the store of the cluster. */
import { createHash } from 'node:crypto';
import { Logger } from '@nestjs/common';
import type { Cluster, ClusterStore } from '@nest-cluster/core';
import { messageOf, runtimeOf } from '@nest-cluster/core/internal';
import type { ThrottlerStorage } from '@nestjs/throttler';
import { countIn, decide, lifetimeOf, type Answer, type Count, type Limits } from './count.js';
import { ExactCounts } from './exact-counts.js';

/** Options of a `ClusterThrottlerStorage`. */
export interface ClusterThrottlerOptions {
  /**
   * The leader decides about each request, so no client ever exceeds its limit. Default: each node counts by itself and sends its
   * counts to the others.
   */
  readonly exact?: boolean;
}

/** Time without a failure after which the log says that requests are limited again, in milliseconds. */
const CALM_MS = 10_000;
/** About 35 years. The store refuses a much longer time to live, and JSON cannot express `Infinity`. */
const DURATION_MAX_MS = 2 ** 40;

/**
 * Counts the requests of each client on all nodes. Pass it as `storage` to `ThrottlerModule`. By default, a node decides at once, with
 * what it knows of the other nodes. While the cluster cannot count, all requests are allowed, and the log says so.
 */
export class ClusterThrottlerStorage implements ThrottlerStorage {
  private readonly logger = new Logger('ClusterThrottler');
  /** Counts that the store does not return yet, because another system has to write them first. */
  private readonly unwritten = new Map<string, Count>();
  private readonly exactCounts: ExactCounts | undefined;
  private failedAt: number | undefined;

  constructor(
    private readonly store: ClusterStore,
    private readonly cluster: Cluster,
    { exact = false }: ClusterThrottlerOptions = {},
  ) {
    this.exactCounts = exact ? new ExactCounts(store) : undefined;
  }

  /** Counts a request. `ttl` and `blockDuration` are in milliseconds, and the times of the result in seconds. Never rejects. */
  async increment(
    key: string,
    ttl: number,
    limit: number,
    blockDuration: number,
    throttlerName: string,
  ): Promise<Answer> {
    const limits = {
      ttl: Math.min(ttl, DURATION_MAX_MS),
      limit,
      blockDuration: Math.min(blockDuration, DURATION_MAX_MS),
    };
    // Keys of applications can be longer than those of the store.
    const id = createHash('sha256').update(`${throttlerName}:${key}`).digest('base64url');
    try {
      const answer = await (this.exactCounts?.count(`throttler:${id}`, limits) ?? this.count(id, limits));
      this.succeeded();
      return answer;
    } catch (error) {
      this.failed(error);
      return { totalHits: 0, timeToExpire: Math.ceil(ttl / 1_000), isBlocked: false, timeToBlockExpire: 0 };
    }
  }

  /** Only this node writes its own count, so counts never conflict. */
  private async count(id: string, limits: Limits): Promise<Answer> {
    const keyOf = (node: string) => `throttler:${id}:${node}`;
    const key = keyOf(this.cluster.self.name);
    const others = this.cluster.nodes
      .filter(({ self }) => !self)
      .map(({ name }) => countIn(this.store.peek(keyOf(name))))
      .filter((count) => count !== undefined);
    const own = this.unwritten.get(key) ?? countIn(this.store.peek(key));
    const now = runtimeOf(this.store).wall();
    const { answer, next } = decide(own, others, limits, now);
    const ttl = next === undefined ? 0 : lifetimeOf(next, limits.ttl, now);
    if (next === undefined || ttl <= 0) return answer;
    this.unwritten.set(key, next);
    try {
      await this.store.set(key, JSON.stringify(next), { ttl, ack: 'local' });
    } finally {
      if (this.unwritten.get(key) === next) this.unwritten.delete(key);
    }
    return answer;
  }

  private failed(error: unknown): void {
    if (this.failedAt === undefined)
      this.logger.warn(`All requests are allowed, because they cannot be counted: ${messageOf(error)}`);
    this.failedAt = runtimeOf(this.store).wall();
  }

  private succeeded(): void {
    if (this.failedAt === undefined || runtimeOf(this.store).wall() - this.failedAt < CALM_MS) return;
    this.failedAt = undefined;
    this.logger.log('Requests are counted again');
  }
}
