/**
 * Starts the node before any bootstrap hook of the application (N10). Nest calls global modules in the order of their imports.
 * `ClusterModule` itself keeps its place, because at a shutdown it may need the clients of modules that were imported before it.
 */
import { Inject, Module, type OnApplicationBootstrap, type OnModuleInit } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { inCleanContext } from '../support/clean-context.js';
import { ClusterRuntime } from './cluster-runtime.js';
import { ConflictCheck } from './conflict-check.js';
import { HookOrder } from './hook-order.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { RESOLVED_OPTIONS } from '../node/tokens.js';
import { isObject } from '../support/unknown-value.js';
import { NestTimers } from '../leader-work/nest-timers.js';
import { refuseSilentMethods } from '../leader-work/refusals.js';
import { placeFirst } from '../host/hook-places.js';

@Module({})
export class ClusterStartModule implements OnModuleInit, OnApplicationBootstrap {
  constructor(
    @Inject(ModulesContainer) private readonly modules: ModulesContainer,
    @Inject(NestTimers) private readonly timers: NestTimers,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(ClusterRuntime) private readonly runtime: ClusterRuntime,
    @Inject(HookOrder) private readonly order: HookOrder,
    @Inject(ConflictCheck) private readonly conflicts: ConflictCheck,
  ) {
    placeFirst(modules, ClusterStartModule);
  }

  onModuleInit(): Promise<void> | undefined {
    this.order.noteCall('ClusterStartModule', 'onModuleInit');
    this.runtime.noteInit();
    const instances = new Set(
      [...this.modules.values()]
        .flatMap(({ providers, controllers }) => [...providers.values(), ...controllers.values()])
        .flatMap(({ instance }) => (isObject(instance) ? [instance] : [])),
    );
    refuseSilentMethods(instances, this.options);
    this.timers.watch(instances);
    return inCleanContext(() => this.conflicts.checkProviders());
  }

  onApplicationBootstrap(): Promise<void> {
    this.order.noteCall('ClusterStartModule', 'onApplicationBootstrap');
    this.timers.noteStart();
    return inCleanContext(() => this.runtime.bootstrap());
  }
}
