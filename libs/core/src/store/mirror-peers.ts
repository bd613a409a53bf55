/** What the copy of an engine's entries needs to know of the other nodes. */
import { Inject, Injectable } from '@nestjs/common';
import { bySeniority, ClusterError, isObserver, isUp, type NodeInfo } from '@nest-cluster/protocol';
import type { StoreEngineHead } from '../backend/store-engine.js';
import type { StorePeers } from '../backend/store-provider.js';
import { messageOf } from '../support/unknown-value.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { OWN_BUS, RESOLVED_OPTIONS } from '../node/tokens.js';
import { CombinedRequests } from '../support/combined-requests.js';

/** The body may be the revision and the era of the sender's copy. A node that has reached them need not ask the engine. */
const CATCH_UP = 'nest-cluster:store-catch-up';

@Injectable()
export class MirrorPeers implements StorePeers {
  private readonly confirmations = new CombinedRequests<StoreEngineHead | undefined, unknown>((heads) => {
    const last = heads.at(-1);
    const isCovered = (head: StoreEngineHead | undefined): boolean =>
      head !== undefined && head.era === last?.era && head.revision <= (last?.revision ?? 0);
    const reached = last && heads.every(isCovered) ? [last.revision, last.era] : undefined;
    return Promise.all(
      this.others.filter((node) => !isObserver(node)).map((node) => this.askToCatchUp(node, reached)),
    );
  });
  private isServing = false;

  constructor(
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {}

  isCleaner(): boolean {
    const self = this.node.running?.plane.view().self;
    if (self === undefined) return false;
    return this.others.every(
      (node) => isObserver(node) || (!isObserver(self) && bySeniority(self, node) < 0),
    );
  }

  serve(catchUp: (reached?: StoreEngineHead) => Promise<void> | undefined): void {
    if (this.isServing) return;
    this.isServing = true;
    const ignore = (): void => undefined;
    this.bus.internals.handlers.add({
      topic: CATCH_UP,
      concurrency: 1,
      handle: ({ body }) =>
        catchUp(Array.isArray(body) ? { revision: Number(body[0]), era: String(body[1]) } : undefined),
      failed: ignore,
      overflowed: ignore,
    });
  }

  async awaitCopies(reached?: StoreEngineHead): Promise<void> {
    await this.confirmations.request(reached);
  }

  private get others(): readonly NodeInfo[] {
    const view = this.node.running?.plane.view();
    return (view?.members ?? [])
      .filter((member) => isUp(member) && member.node.incarnation !== view?.self.incarnation)
      .map(({ node }) => node);
  }

  private async askToCatchUp({ name, incarnation }: NodeInfo, reached: unknown): Promise<void> {
    try {
      await this.bus.request(name, CATCH_UP, reached, { timeoutMs: this.options.store.writeTimeoutMs });
    } catch (cause) {
      if (!this.others.some((node) => node.incarnation === incarnation)) return;
      throw new ClusterError(
        'CLUSTER_QUORUM_UNAVAILABLE',
        `the engine has the write, but ${name} has not confirmed it, as ack all requires: ${messageOf(cause)}`,
        { cause },
      );
    }
  }
}
