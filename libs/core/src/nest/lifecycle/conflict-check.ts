/** Refuses an application with a provider that would delete the data of the cluster in its engine, such as an ORM (N19). */
import { Inject, Injectable } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { ClusterError } from '@nest-cluster/protocol';
import type { Runtime } from '../../ports/runtime.js';
import type { StoreEngine } from '../../ports/store-engine.js';
import { isObject } from '../../ports/unknown-value.js';
import { askAtStart } from '../node/ask-at-start.js';
import { LocalNode } from '../node/local-node.js';
import { RUNTIME } from '../tokens.js';

@Injectable()
export class ConflictCheck {
  private checking: Promise<void> | undefined;

  constructor(
    @Inject(DiscoveryService) private readonly discovery: DiscoveryService,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('conflicts', {
      check: ({ storeEngine }) =>
        storeEngine?.explainConflict && (this.checking ??= this.checkProviders(storeEngine)),
    });
  }

  private async checkProviders(engine: StoreEngine): Promise<void> {
    const providers = this.discovery
      .getProviders()
      .flatMap(({ instance }) => (isObject(instance) ? [instance] : []));
    const conflict = await askAtStart(
      async (signal) => engine.explainConflict?.(providers, signal),
      this.runtime,
      this.node.shutdown.signal,
    );
    if (conflict !== undefined) throw new ClusterError('CLUSTER_OPTIONS_INVALID', conflict);
  }
}
