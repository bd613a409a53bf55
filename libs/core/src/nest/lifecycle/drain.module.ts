/**
 * Drains the node before any module of the application is destroyed (N2). Nest destroys modules by their distance from the
 * root, and global ones such as `ClusterModule` last. It has no earlier hook, so this module places itself before the root.
 */
import { Inject, Module, type OnModuleDestroy } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { LocalNode } from '../node/local-node.js';

@Module({})
export class ClusterDrainModule implements OnModuleDestroy {
  constructor(
    @Inject(ModulesContainer) modules: ModulesContainer,
    @Inject(LocalNode) private readonly node: LocalNode,
  ) {
    for (const module of modules.values()) if (module.metatype === ClusterDrainModule) module.distance = -1;
  }

  async onModuleDestroy(): Promise<void> {
    this.node.beginShutdown();
    await this.node.drain();
  }
}
