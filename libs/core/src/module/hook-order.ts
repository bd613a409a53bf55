/**
 * `ClusterStartModule` and `ClusterDrainModule` take their places among the hooks by private fields of Nest, which any version of Nest may
 * change. This provider of `ClusterModule` must get its hooks between theirs, and warns if it does not (N2, N10).
 */
import {
  Injectable,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
  type OnModuleInit,
} from '@nestjs/common';
import { Once } from '../support/once.js';
import { TextLogger } from '../telemetry/text-logger.js';

type Hook = 'onModuleInit' | 'onApplicationBootstrap' | 'onModuleDestroy';
type OwnModule = 'ClusterStartModule' | 'ClusterModule' | 'ClusterDrainModule';

@Injectable()
export class HookOrder implements OnModuleInit, OnApplicationBootstrap, OnModuleDestroy {
  private readonly calls = new Set<`${OwnModule}.${Hook}`>();
  private readonly warning = new Once();

  noteCall(module: OwnModule, hook: Hook): void {
    this.calls.add(`${module}.${hook}`);
  }

  onModuleInit(): void {
    this.checkPlace('onModuleInit', 'ClusterStartModule', 'ClusterDrainModule');
  }

  onApplicationBootstrap(): void {
    this.checkPlace('onApplicationBootstrap', 'ClusterStartModule', 'ClusterDrainModule');
  }

  onModuleDestroy(): void {
    this.checkPlace('onModuleDestroy', 'ClusterDrainModule');
  }

  private checkPlace(hook: Hook, first: OwnModule, last?: OwnModule): void {
    // `init()` of a microservice calls the hooks twice.
    if (this.calls.has(`ClusterModule.${hook}`)) return;
    this.noteCall('ClusterModule', hook);
    if (!this.calls.has(`${first}.${hook}`)) this.warnOnce(hook, `before that of ${first}`);
    else if (last && this.calls.has(`${last}.${hook}`)) this.warnOnce(hook, `after that of ${last}`);
  }

  private warnOnce(hook: Hook, place: string): void {
    if (!this.warning.isFirst()) return;
    new TextLogger('Cluster').warn(
      `Nest has called ${hook} of ClusterModule ${place}, so this version of Nest orders its lifecycle hooks in a way that ` +
        'nest-cluster does not know. A hook that uses the cluster may hang or fail, and jobs may run before the start has ended or ' +
        'after modules are destroyed. Update @nest-cluster/core, or go back to the former version of @nestjs/core',
    );
  }
}
