/**
 * Starts the node before any bootstrap hook of the application (N10). Nest calls global modules in the order of their imports.
 * `ClusterModule` itself keeps its place, because at a shutdown it may need the clients of modules that were imported before it.
 */
import { Inject, Module, type OnApplicationBootstrap, type OnModuleInit } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { inCleanContext } from '../../ports/clean-context.js';
import { ClusterRuntime } from './cluster-runtime.js';
import { HookOrder } from './hook-order.js';
import { isObject } from '../../ports/unknown-value.js';
import { skipEarlyTicks } from '../leadership/early-ticks.js';
import { LocalNode } from '../node/local-node.js';

@Module({})
export class ClusterStartModule implements OnModuleInit, OnApplicationBootstrap {
  private restores: (() => void)[] = [];

  constructor(
    @Inject(ModulesContainer) private readonly modules: ModulesContainer,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(ClusterRuntime) private readonly runtime: ClusterRuntime,
    @Inject(HookOrder) private readonly order: HookOrder,
  ) {
    // Nest 12.8 sorts by `hooksPriority` first, which global modules get. Earlier versions sort only by `distance`.
    for (const module of modules.values())
      if (module.metatype === ClusterStartModule)
        Object.assign(module, { distance: Infinity, hooksPriority: Infinity });
  }

  onModuleInit(): void {
    this.order.noteCall('ClusterStartModule', 'onModuleInit');
    this.restores = [...this.modules.values()]
      .flatMap(({ providers, controllers }) => [...providers.values(), ...controllers.values()])
      .flatMap(({ instance }) =>
        isObject(instance) ? skipEarlyTicks(instance, () => this.node.isOpen) : [],
      );
  }

  onApplicationBootstrap(): Promise<void> {
    this.order.noteCall('ClusterStartModule', 'onApplicationBootstrap');
    for (const restore of this.restores.splice(0)) restore();
    return inCleanContext(() => this.runtime.bootstrap());
  }
}
