/**
 * Drains the node before any module of the application is destroyed (N2). Nest destroys modules by their distance from the
 * root, and global ones such as `ClusterModule` last. It has no earlier hook, so this module places itself before the root.
 * That also makes its bootstrap hook the last one, so it opens the node for work (N10).
 */
import {
  Inject,
  Module,
  type OnModuleDestroy,
  type OnModuleInit,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { HandlerExplorer } from '../node/events/handler.explorer.js';
import { LocalNode } from '../node/local-node.js';
import { ClusterRuntime } from './cluster-runtime.js';
import { HookOrder } from './hook-order.js';
import { placeBeforeRoot } from '../host/hook-places.js';

@Module({})
export class ClusterDrainModule
  implements OnModuleInit, OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown
{
  constructor(
    @Inject(ModulesContainer) modules: ModulesContainer,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(HookOrder) private readonly order: HookOrder,
    @Inject(HandlerExplorer) private readonly explorer: HandlerExplorer,
    @Inject(ClusterRuntime) private readonly runtime: ClusterRuntime,
  ) {
    placeBeforeRoot(modules, ClusterDrainModule);
  }

  onModuleInit(): void {
    this.order.noteCall('ClusterDrainModule', 'onModuleInit');
  }

  onApplicationBootstrap(): Promise<void> {
    this.order.noteCall('ClusterDrainModule', 'onApplicationBootstrap');
    return this.runtime.open();
  }

  async onModuleDestroy(): Promise<void> {
    this.order.noteCall('ClusterDrainModule', 'onModuleDestroy');
    this.node.beginShutdown();
    await this.node.drain();
  }

  onApplicationShutdown(): void {
    this.explorer.endListeners();
  }
}
