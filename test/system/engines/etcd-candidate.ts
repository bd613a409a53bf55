/** One node of an election or of discovery, without the rest of the cluster. */
import { randomUUID } from 'node:crypto';
import type { ClusterStrategy, StrategyContext } from '@nest-cluster/core';
import { monotonicMs } from '@nest-cluster/core/internal';
import { etcd, etcdLease, type EtcdLeaseOptions, type EtcdOptions } from '@nest-cluster/etcd';
import { etcdLeaseServer } from '@nest-cluster/etcd/internal';
import { releaseFirstLease } from './first-lease.js';

/** Creates a lease that was released. If there is none, the first candidate waits for the duration of a lease. */
export async function createLease(options: EtcdLeaseOptions, cluster = 'shop'): Promise<void> {
  await releaseFirstLease(etcdLeaseServer(options, {}, cluster));
}

export class Candidate {
  /** Tokens of all terms. */
  readonly terms: number[] = [];
  private readonly provider;

  constructor(options?: EtcdLeaseOptions) {
    this.provider = etcdLease(options);
  }

  get limits(): readonly string[] {
    return this.provider.limits ?? [];
  }

  /** End of the lease, which grows with each renewal; 0 if it does not lead. */
  get leadsUntil(): number {
    const until = this.provider.leadsUntil();
    return until > monotonicMs() ? until : 0;
  }

  async start(cluster = 'shop'): Promise<void> {
    const incarnation = randomUUID();
    const self = { cluster, name: incarnation, incarnation, candidate: true, priority: 0, rank: () => 0 };
    await this.provider.start(self, {
      acquired: (token) => void this.terms.push(token),
      lost: (token) => this.provider.workEnded(token),
      leaderChanged: () => undefined,
    });
  }

  stop(): Promise<void> {
    return this.provider.stop();
  }
}

/** A node that publishes `<name>:1`. */
export class Found {
  /** Number of times that a new node was noticed. */
  wakes = 0;
  readonly rejected: string[] = [];
  private readonly strategy: ClusterStrategy;

  constructor(
    private readonly name: string,
    options?: EtcdOptions,
  ) {
    this.strategy = etcd(options).create(process.env);
  }

  async start(cluster = 'shop'): Promise<void> {
    const context: StrategyContext = {
      cluster,
      secrets: ['secret'],
      self: { name: this.name, incarnation: randomUUID(), host: this.name, port: 1 },
      loopbackOnly: false,
      found: () => undefined,
      wake: () => void this.wakes++,
      rejected: (reason) => void this.rejected.push(reason),
    };
    await this.strategy.start?.(context);
  }

  /** Sorted names of all nodes that it finds. */
  async others(): Promise<string> {
    const contacts = await this.strategy.discover(AbortSignal.timeout(5_000));
    return contacts
      .map((contact) => contact.replace(':1', ''))
      .sort()
      .join(' ');
  }

  async stop(): Promise<void> {
    await this.strategy.stop?.();
  }
}
