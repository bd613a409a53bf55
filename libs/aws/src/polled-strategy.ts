/**
 * A strategy that asks an API of AWS for the hosts of the nodes (D1).
 *
 * Failures: if the API refuses because of too many requests, or does not answer, the client of AWS repeats the request
 * twice with a delay. Then `discover` rejects, earlier contact points stay in use, and the delays grow (D2, D3).
 */
import type { ClusterStrategy, ContactPoint, StrategyContext } from '@nest-cluster/core';
import { CONTROL_PORT, contactPoint, isHost, monotonicMs, orAborted } from '@nest-cluster/core/internal';

/**
 * Time for which an answer is used again, in milliseconds. A starting node discovers several times within seconds, and
 * all clients in an AWS account share one limit of requests.
 */
export const REUSE_MS = 10_000;

/** The hosts of all nodes. Other values are ignored. */
export type ReadHosts = (signal: AbortSignal) => Promise<readonly unknown[]>;

export class PolledStrategy implements ClusterStrategy {
  readonly listsAll = true;
  private last: { readonly contacts: readonly ContactPoint[]; readonly at: number } | undefined;
  private port = CONTROL_PORT;

  constructor(
    readonly name: string,
    private readonly read: ReadHosts,
    private readonly now: () => number = monotonicMs,
  ) {}

  start({ self }: StrategyContext): void {
    this.port = self.port;
    this.last = undefined;
  }

  async discover(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    signal.throwIfAborted();
    if (this.last !== undefined && this.now() - this.last.at < REUSE_MS) return this.last.contacts;
    const hosts = await orAborted(this.read(signal), signal);
    const contacts = hosts.filter(isHost).map((host) => contactPoint(host, this.port));
    this.last = { contacts, at: this.now() };
    return contacts;
  }

  explainEmptyList(): string {
    return `AWS may not show new nodes yet. Check that the settings CLUSTER_${this.name.toUpperCase()}_* select this one`;
  }
}
