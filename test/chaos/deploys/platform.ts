/** The hosts of a history with `--deploys`: which are free, cut off, or gone. */
import type { Deployment } from '../../support/deployment.js';
import { ALL_OPEN, between } from '../lab/links.js';
import type { Network } from '../lab/network.js';
import type { Random } from '../random.js';

export const NODES_MAX = 12;
/** Cuts between nodes do not affect it. */
export const ENGINE_HOST = NODES_MAX + 1;

const HOSTS: readonly number[] = Array.from({ length: NODES_MAX }, (_, at) => at + 1);

export interface Setup {
  readonly env: Readonly<Record<string, string>>;
  readonly hasEngine: boolean;
  /** The fewest nodes that it allows. */
  readonly fewest: number;
}

export class Platform {
  private vanished: readonly number[] = [];

  constructor(
    private readonly network: Network,
    readonly nodes: Deployment,
    readonly setup: Setup,
    readonly random: Random,
  ) {}

  /** This many hosts without a node, at random. */
  free(count: number): number[] {
    const taken = new Set([...this.nodes.up, ...this.vanished]);
    return this.random.shuffle(HOSTS.filter((host) => !taken.has(host))).slice(0, Math.max(0, count));
  }

  /** This many hosts with a node, at random. */
  some(count: number): number[] {
    return this.random.shuffle(this.nodes.up).slice(0, Math.max(0, count));
  }

  async resize(count: number): Promise<void> {
    const { nodes } = this;
    await nodes.add(...this.free(count - nodes.up.length));
    await nodes.stop('SIGTERM', ...this.some(nodes.up.length - count));
  }

  isolate(hosts: readonly number[]): void {
    this.network.apply({
      cut: between(
        hosts,
        HOSTS.filter((host) => !hosts.includes(host)),
      ),
      lossy: [],
    });
  }

  /** No kernel answers for them any more. */
  async vanish(hosts: readonly number[]): Promise<void> {
    this.vanished = hosts;
    this.isolate(hosts);
    await this.nodes.stop('SIGKILL', ...hosts);
  }

  heal(): void {
    this.vanished = [];
    this.network.apply(ALL_OPEN);
  }
}
