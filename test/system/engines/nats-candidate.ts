/** One candidate for the leadership, and one node that looks for others, as the core runs them. */
import { randomUUID } from 'node:crypto';
import type { ClusterStrategy, LeadershipProvider } from '@nest-cluster/core';
import { nats, natsLease, type NatsLeaseOptions, type NatsOptions } from '@nest-cluster/nats';

export class Candidate {
  /** Tokens of all terms. */
  readonly terms: number[] = [];
  private readonly provider: LeadershipProvider;

  constructor(
    private readonly cluster: string,
    options?: NatsLeaseOptions,
  ) {
    this.provider = natsLease(options);
  }

  get guarantee(): string {
    return this.provider.guarantee;
  }

  get limits(): readonly string[] | undefined {
    return this.provider.limits;
  }

  /** 0 if it does not lead. */
  get leadsUntil(): number {
    return this.provider.leadsUntil();
  }

  async start(): Promise<void> {
    const id = randomUUID();
    await this.provider.start(
      { name: id, incarnation: id, cluster: this.cluster, candidate: true, priority: 0, rank: () => 0 },
      {
        acquired: (token) => void this.terms.push(token),
        lost: (token) => this.provider.workEnded(token),
        leaderChanged: () => undefined,
      },
    );
  }

  async stop(): Promise<void> {
    await this.provider.stop();
  }
}

export class Found {
  private readonly strategy: ClusterStrategy;

  constructor(
    private readonly cluster: string,
    private readonly name: string,
    options?: NatsOptions,
  ) {
    this.strategy = nats(options).create(process.env);
  }

  async start(): Promise<void> {
    await this.strategy.start?.({
      cluster: this.cluster,
      secrets: ['secret'],
      self: { name: this.name, incarnation: randomUUID(), host: this.name, port: 1 },
      loopbackOnly: false,
      found: () => undefined,
      wake: () => undefined,
      rejected: () => undefined,
    });
  }

  /** Sorted names of all nodes that it finds. */
  async all(): Promise<string> {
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
