/** A node is joining until it has a quorum and the store, and has asked an older node for the history. Its lists may lack much until then. */
import { Inject, Injectable, type OnApplicationShutdown, type OnModuleInit } from '@nestjs/common';
import { Cluster, ClusterStore, type ClusterNode } from '@nest-cluster/core';
import { isRecord, OWN_CLUSTER, OWN_EVENTS, type EventDispatcher } from '@nest-cluster/core/internal';
import { Subject } from 'rxjs';
import { NodeRpc } from '../peers/node-rpc.js';
import type { EventData } from './event-record.js';

/** Number of nodes that are asked, because some may lack the management module. */
const ASKED_MAX = 3;

export interface ToldHistory {
  readonly since: number;
  readonly events: readonly EventData[];
  /** The nodes that were there before this one. */
  readonly older: readonly ClusterNode[];
}

@Injectable()
export class Joining implements OnModuleInit, OnApplicationShutdown {
  /** Emits the history of an older node, just before the joining ends. */
  readonly histories = new Subject<ToldHistory>();
  private state: 'waiting' | 'asking' | 'joined' = 'waiting';
  private subscriptions: readonly (() => void)[] = [];

  constructor(
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
  ) {}

  get isActive(): boolean {
    return this.state !== 'joined';
  }

  onModuleInit(): void {
    this.subscriptions = (['stateChanged', 'storeReady'] as const).map((type) =>
      this.events.subscribe(type, () => void this.review(), 'the management history'),
    );
    void this.review();
  }

  onApplicationShutdown(): void {
    for (const end of this.subscriptions) end();
  }

  private async review(): Promise<void> {
    const { cluster } = this;
    if (this.state !== 'waiting' || !cluster.isMember || cluster.state === 'red' || !this.store.ready) return;
    this.state = 'asking';
    const older = cluster.nodes.filter(({ up, startedAt }) => up && startedAt < cluster.self.startedAt);
    const serving = new Set(this.rpc.listPeers().map(({ name }) => name));
    const rank = ({ name }: ClusterNode): number => Number(!serving.has(name));
    const asked = older.toSorted((one, other) => rank(one) - rank(other) || one.startedAt - other.startedAt);
    for (const { name } of asked.slice(0, ASKED_MAX)) {
      const answer = await this.rpc.ask(name, 'history').catch(() => undefined);
      const { since, events } = isRecord(answer) ? answer : {};
      if (typeof since !== 'number' || !Array.isArray(events)) continue;
      this.histories.next({ since, events: events.filter(isRecord), older });
      break;
    }
    this.state = 'joined';
  }
}
