/** Provides the function that creates the control plane, and starts its worker thread as soon as the options are known. */
import { Injectable, type OnApplicationShutdown, type Provider } from '@nestjs/common';
import { createControlPlane } from './control-plane/control-plane.js';
import { SpareThread } from './control-plane/spare-thread.js';
import type { ClusterOptions, StrategySource } from '../options/cluster-options.js';
import { optionsOf } from '../options/given-options.js';
import { BackendReader } from '../options/backend-options.js';
import { readThread } from '../options/resolve-options.js';
import { CLUSTER_OPTIONS, CREATE_CONTROL_PLANE } from '../node/tokens.js';

@Injectable()
class SpareThreadOwner implements OnApplicationShutdown {
  readonly spare = new SpareThread();

  onApplicationShutdown(): Promise<void> {
    return this.spare.close();
  }
}

export const CONTROL_PLANE_PROVIDERS: readonly Provider[] = [
  SpareThreadOwner,
  {
    provide: CREATE_CONTROL_PLANE,
    inject: [CLUSTER_OPTIONS, SpareThreadOwner],
    useFactory: (
      given: ClusterOptions | StrategySource,
      { spare }: SpareThreadOwner,
    ): typeof createControlPlane => {
      if (readThread(new BackendReader(optionsOf(given), process.env)) === 'worker') spare.start();
      return (config) => createControlPlane(config, spare);
    },
  },
];
