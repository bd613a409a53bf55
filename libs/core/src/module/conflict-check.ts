/** Refuses an application with a provider that would delete the data of the cluster in its engine, such as an ORM (N19). */
import { Inject, Injectable, type FactoryProvider } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { ClusterError } from '@nest-cluster/protocol';
import { listPendingOrms } from '../host/orm-providers.js';
import { inCleanContext } from '../support/clean-context.js';
import type { Runtime } from '../support/runtime.js';
import { isObject } from '../support/unknown-value.js';
import { askAtStart } from '../node/ask-at-start.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';

@Injectable()
export class ConflictCheck {
  private checking: Promise<void> | undefined;

  constructor(
    @Inject(DiscoveryService) private readonly discovery: DiscoveryService,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {
    node.register('conflicts', { check: () => this.checkProviders() });
  }

  /** Runs before `main.ts` gets the application, and may update the schema. Other providers may be missing yet, so the hooks ask again. */
  async checkOrms(): Promise<void> {
    const pending = listPendingOrms(this.discovery.getProviders());
    if (pending.length === 0) return;
    await Promise.all(pending);
    await this.checkProviders();
    this.checking = undefined;
  }

  /** Runs before the hooks of the application, in which an ORM may update its schema. The join asks again if no answer has come. */
  checkProviders(): Promise<void> | undefined {
    const { cluster, engine, storeEngine } = this.options;
    const source = engine ?? storeEngine;
    if (source?.explainConflict === undefined) return undefined;
    const explain = async (signal: AbortSignal): Promise<{ readonly conflict: string | undefined }> => ({
      conflict: await source.explainConflict?.(cluster, this.listProviders(), signal),
    });
    return (this.checking ??= askAtStart(explain, this.runtime, this.node.shutdown.signal).then((answer) => {
      if (answer === undefined) this.checking = undefined;
      else if (answer.conflict !== undefined)
        throw new ClusterError('CLUSTER_OPTIONS_INVALID', answer.conflict);
    }));
  }

  private listProviders(): readonly object[] {
    return this.discovery.getProviders().flatMap(({ instance }) => (isObject(instance) ? [instance] : []));
  }
}

/** Nothing may inject it, because an ORM could then wait for itself. */
export const ORM_CHECK: FactoryProvider = {
  provide: Symbol('the check of ORMs'),
  inject: [ConflictCheck],
  useFactory: (check: ConflictCheck) => inCleanContext(() => check.checkOrms()),
};
