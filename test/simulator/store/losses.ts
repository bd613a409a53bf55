/**
 * Detects the loss of a majority of voters. Writes that a quorum acknowledged before may then be lost (S2). A restarted process
 * counts as lost until its store is ready again. If a process becomes ready during a partition, it knows only the writes of its
 * side. The unreachable voters then also count as lost.
 */
import type { ReplicaNews } from '@nest-cluster/core/internal';
import type { NodeInfo } from '@nest-cluster/protocol';
import { nameOf, quorumOf } from '../settings.js';
import type { StoreFleet } from './fleet.js';
import type { StoreChecker } from './store-checker.js';
import type { StoreNode } from './store-node.js';

export class Losses implements StoreChecker {
  /** Increases with each loss of a majority. */
  epoch = 0;
  private readonly voters: readonly string[];

  constructor(private readonly fleet: StoreFleet) {
    const { voters, nodes } = fleet.world.settings;
    this.voters = voters ?? Array.from({ length: nodes }, (_, index) => nameOf(index));
  }

  get quorum(): number {
    return quorumOf(this.fleet.world.settings);
  }

  hasVote({ name }: NodeInfo): boolean {
    return this.voters.includes(name);
  }

  /** Whether these nodes include a quorum of voters. */
  isQuorum(nodes: readonly StoreNode[]): boolean {
    return nodes.filter(({ info }) => this.hasVote(info)).length >= this.quorum;
  }

  started(): void {
    this.count();
  }

  ended(): void {
    this.count();
  }

  effect(node: StoreNode, news: ReplicaNews): void {
    if (news.type !== 'ready') return;
    const reached = this.fleet.living.filter(
      ({ info, ready }) => ready && node.connected.has(info.incarnation),
    );
    const names = new Set<string>(reached.map(({ info }) => info.name));
    const lost = this.voters.filter((name) => !names.has(name)).length;
    if (lost >= this.quorum) this.epoch++;
  }

  private count(): void {
    const ready = new Set<string>(
      this.fleet.living.filter((node) => node.ready).map(({ info }) => info.name),
    );
    const lost = this.voters.filter((name) => !ready.has(name)).length;
    if (lost >= this.quorum) this.epoch++;
  }
}
