/** The storage of `@nestjs/throttler` on the store of the cluster. */
import { hash } from 'node:crypto';
import type { Cluster, ClusterStore } from '@nest-cluster/core';
import {
  flagOption,
  messageOf,
  noteUnknown,
  numberOf,
  runtimeOf,
  TextLogger,
  unfenced,
  yieldToLoop,
} from '@nest-cluster/core/internal';
import type { ThrottlerStorage } from '@nestjs/throttler';
import { countIn, decide, lifetimeOf, type Answer, type Count, type Decision, type Limits } from './count.js';
import { ALL_NODES, CountingNodes, keyOf, type Names } from './counting-nodes.js';
import { CountsInEngine } from './counts-in-engine.js';
import { ExactCounts, LateCountError } from './exact-counts.js';
import { HeldCounts } from './held-counts.js';
import { LocalCounts } from './local-counts.js';

/** Options of a `ClusterThrottlerStorage`. */
export interface ClusterThrottlerOptions {
  /**
   * Default true: the leader or the engine decides about each request, so no client exceeds its limit. With false, a request does not
   * wait for the network: each node counts by itself and sends its counts to the others.
   */
  readonly exact?: boolean;
}

/** Time without a failure after which the log says that the cluster counts again, in milliseconds. */
const CALM_MS = 10_000;
/** Duration of the warning after the last request that `exact` has counted alone, in milliseconds. */
const ALONE_MS = 60_000;
/** About 35 years. The store refuses a much longer time to live, and JSON cannot express `Infinity`. */
const DURATION_MAX_MS = 2 ** 40;

/**
 * Counts the requests of each client on all nodes. Pass it as `storage` to `ThrottlerModule`. While the cluster cannot decide, each node
 * does so alone, with what it knows of the other nodes, and the log says so.
 */
export class ClusterThrottlerStorage implements ThrottlerStorage {
  private readonly logger = new TextLogger('ClusterThrottler');
  /** Counts that the store does not return yet, because their write is pending or has failed. */
  private readonly unwritten = new LocalCounts();
  /** Requests that came while the store could not be read. They add to the counts in the store. */
  private readonly alone = new LocalCounts();
  /** Numbers of allowed requests whose write to the leader is still under way, by client. The store limits such writes. */
  private readonly late = new Map<string, number>();
  private readonly held: HeldCounts;
  private readonly nodes: CountingNodes;
  private readonly exactCounts: ExactCounts | undefined;
  private readonly inEngine: CountsInEngine | undefined;
  /** Which of the two exact keys this node writes. It must be the one that a node of 0.9.0 with the same option writes. */
  private readonly exactKeyAt: 0 | 1;
  private readonly writes = new Set<Promise<void>>();
  private batch: Promise<Names> | undefined;
  private failedAt: number | undefined;

  constructor(
    private readonly store: ClusterStore,
    private readonly cluster: Cluster,
    options: ClusterThrottlerOptions = {},
  ) {
    this.nodes = new CountingNodes(store, cluster);
    // A mock of the store may lack the method.
    store.markTransient?.('throttler:');
    this.held = new HeldCounts(runtimeOf(store));
    // A mock of the cluster has no node.
    cluster.internals?.local?.register('counts of the throttler', {
      release: () => Promise.all([this.held.writeAll(), ...this.writes]),
    });
    noteUnknown('ClusterThrottlerStorage', options, ['exact']);
    this.exactCounts = flagOption('exact', options.exact, true) ? new ExactCounts(store) : undefined;
    // A mock of the store has no such counts.
    const counts = store.internals?.requestCounts;
    this.inEngine = counts && new CountsInEngine(counts, runtimeOf(store));
    this.exactKeyAt = flagOption('exact', options.exact, false) ? 0 : 1;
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
      ttl: Math.min(numberOf(ttl, 'milliseconds') ?? ttl, DURATION_MAX_MS),
      limit: numberOf(limit) ?? limit,
      blockDuration: Math.min(numberOf(blockDuration, 'milliseconds') ?? blockDuration, DURATION_MAX_MS),
    };
    // Keys of applications can be longer than those of the store.
    const id = hash('sha256', `${throttlerName}:${key}`, 'base64url');
    if (this.exactCounts !== undefined)
      try {
        return await this.countExactly(this.exactCounts, id, limits);
      } catch (error) {
        this.failed(error);
        this.warnOfInexactLimits(error);
        if (error instanceof LateCountError) return this.countInexactly(id, limits, error.written);
      }
    return this.countInexactly(id, limits);
  }

  private async countInexactly(id: string, limits: Limits, written?: Promise<unknown>): Promise<Answer> {
    try {
      return written ? this.answerBeforeWrite(id, limits, written) : await this.count(id, limits);
    } catch (error) {
      this.failed(error);
      return this.countAlone(id, limits);
    }
  }

  /** The request is counted on this node only if its write fails, because it would otherwise count twice. */
  private answerBeforeWrite(id: string, limits: Limits, written: Promise<unknown>): Answer {
    const runtime = runtimeOf(this.store);
    const { answer } = this.decideHere(id, this.nodes.read(runtime.mono()), limits, runtime.wall());
    if (answer.isBlocked) return answer;
    const addLate = (requests: number): void => {
      const sum = (this.late.get(id) ?? 0) + requests;
      if (sum > 0) this.late.set(id, sum);
      else this.late.delete(id);
    };
    addLate(1);
    void written.then(
      () => addLate(-1),
      () => {
        addLate(-1);
        return this.countInexactly(id, limits);
      },
    );
    return answer;
  }

  private async countExactly(counts: ExactCounts, id: string, limits: Limits): Promise<Answer> {
    const { inEngine } = this;
    let answer = inEngine?.takes(limits) ? await inEngine.count(id, limits, this.readAll(id)) : undefined;
    if (answer === undefined) {
      const key = exactKeysOf(id)[this.exactKeyAt];
      answer = await counts.count(key, limits, [...this.readAll(id, key), ...this.readLast(id)]);
    }
    if (!answer.isBlocked) this.succeeded();
    return answer;
  }

  /** Only this node writes its own count, so counts never conflict. */
  private async count(id: string, limits: Limits): Promise<Answer> {
    const names = await (this.batch ??= this.nextBatch());
    const key = keyOf(id, names.self);
    const now = runtimeOf(this.store).wall();
    const { answer, next } = this.decideHere(id, names, limits, now);
    const ttl = next === undefined ? 0 : lifetimeOf(next, limits.ttl, now);
    if (next === undefined || ttl <= 0) return answer;
    this.unwritten.set(id, next, limits.ttl, now);
    const write = (): Promise<void> =>
      unfenced(() => this.store.set(key, JSON.stringify(next), { ttl, ack: 'local' })).then(
        () => {
          this.unwritten.delete(id, next);
          this.succeeded();
        },
        (error: unknown) => this.failed(error),
      );
    if (this.held.holdCount(id, (limits.limit - answer.totalHits) / names.running, write)) return answer;
    // The request does not wait for an engine. This node already decides with the new count.
    const written: Promise<void> = write().then(() => void this.writes.delete(written));
    this.writes.add(written);
    return answer;
  }

  /** Resolves when the event loop has read its sockets. So all requests that have arrived send their counts in one message. */
  private async nextBatch(): Promise<Names> {
    await yieldToLoop(runtimeOf(this.store));
    this.batch = undefined;
    return this.nodes.read(runtimeOf(this.store).mono());
  }

  private decideHere(id: string, names: Names, limits: Limits, now: number): Decision {
    const others = [...this.readOthers(id, names), ...this.readLast(id), ...this.readLate(id)];
    return decide(this.readOwn(id, names), others, limits, now);
  }

  private readAll(id: string, except?: string): Count[] {
    const names = this.nodes.read(runtimeOf(this.store).mono());
    const [own, others] = [this.readOwn(id, names), this.readOthers(id, names, except)];
    return own ? [own, ...others] : others;
  }

  private readLast(id: string): Count[] {
    return this.inEngine?.readLast(id) ?? [];
  }

  private readOwn(id: string, { self }: Names): Count | undefined {
    return this.unwritten.get(id, runtimeOf(this.store).wall()) ?? countIn(this.store.peek(keyOf(id, self)));
  }

  /** All ways to count see the counts in the store, so a client gains nothing from an outage or an update. */
  private readOthers(id: string, names: Names, except?: string): Count[] {
    const keys = [...exactKeysOf(id), ...names.othersOf(id).map((node) => keyOf(id, node))];
    const stored = keys.map((key) => (key === except ? undefined : countIn(this.store.peek(key))));
    return [this.alone.get(id, runtimeOf(this.store).wall()), ...stored].filter(
      (count) => count !== undefined,
    );
  }

  /** A later write to the leader follows the late ones, so only a decision of this node has to add them. */
  private readLate(id: string): Count[] {
    const requests = this.late.get(id);
    if (requests === undefined) return [];
    return [{ hits: [[runtimeOf(this.store).wall(), requests]], windowEnd: 0, blockedUntil: 0 }];
  }

  private countAlone(id: string, limits: Limits): Answer {
    const now = runtimeOf(this.store).wall();
    const known = this.unwritten.get(id, now);
    const others = [...(known ? [known] : []), ...this.readLast(id), ...this.readLate(id)];
    const { answer, next } = decide(this.alone.get(id, now), others, limits, now);
    if (next !== undefined) this.alone.set(id, next, limits.ttl, now);
    return answer;
  }

  private failed(error: unknown): void {
    if (this.failedAt === undefined)
      this.logger.warn(`This node counts requests alone, because the cluster cannot: ${messageOf(error)}`);
    this.failedAt = runtimeOf(this.store).wall();
  }

  /** `failed` has logged it. A mock of the store has no budget. */
  private warnOfInexactLimits(error: unknown): void {
    this.store.internals?.budget?.warnings.hold(
      'CLUSTER_COUNTS_ALONE',
      `the throttler of this node counts requests alone, so clients can exceed their limits: ${messageOf(error)}`,
      { lastsMs: ALONE_MS },
    );
  }

  private succeeded(): void {
    if (this.failedAt === undefined || runtimeOf(this.store).wall() - this.failedAt < CALM_MS) return;
    this.failedAt = undefined;
    this.logger.log('The cluster counts requests again');
  }
}

function exactKeysOf(id: string): readonly [string, string] {
  return [`throttler:${id}`, keyOf(id, ALL_NODES)];
}
