/** `ClusterModule`: makes a Nest application a node of a cluster. Global, and imported once. */
import {
  Inject,
  Module,
  type DynamicModule,
  type FactoryProvider,
  type ModuleMetadata,
  type InjectionToken,
  type Type,
} from '@nestjs/common';
import { DiscoveryModule, ModulesContainer } from '@nestjs/core';
import { ClusterError } from '@nest-cluster/protocol';
import { runtimeOf } from '../support/runtime.js';
import type { ClusterModuleOptions, ClusterOptions, StrategySource } from '../options/cluster-options.js';
import { ApplicationParts } from './application-parts.js';
import { ConflictCheck, ORM_CHECK } from './conflict-check.js';
import { Milestones } from './milestones.js';
import { ShortProcess } from './short-process.js';
import { ClusterRuntime } from './cluster-runtime.js';
import { HookOrder } from './hook-order.js';
import { hideSecrets, optionsOf } from '../options/given-options.js';
import { isSource } from '../options/read-strategy.js';
import { FEATURES, resolveOptions } from './features.js';
import {
  CLUSTER_OPTIONS,
  CREATE_CONTROL_PLANE,
  HANDLER_INSTANCES,
  OWN_BUS,
  OWN_CLUSTER,
  OWN_EVENTS,
  RESOLVED_OPTIONS,
  RUNTIME,
} from '../node/tokens.js';
import { logNotes } from '../options/option-reader.js';
import { JobStatus } from '../jobs/reporting/job-status.js';
import { RunSearch } from '../jobs/history/run-search.js';
import { NestTimers } from '../leader-work/nest-timers.js';
import { HandlerExplorer } from '../node/events/handler.explorer.js';
import { LocalNode } from '../node/local-node.js';
import { ClusterDrainModule } from './drain.module.js';
import { ClusterStartModule } from './start.module.js';
import type { WithDurations } from '../support/duration-options.js';
import { LockListings } from '../locks/lock-listings.js';

type Given = ClusterOptions | StrategySource;
type OptionsFactory = FactoryProvider<Given | Promise<Given>>;

/** Options that depend on other providers. */
export interface ClusterModuleAsyncOptions extends Pick<ModuleMetadata, 'imports'> {
  /** Providers that Nest passes to the factory, in this order. Default: none. */
  readonly inject?: FactoryProvider['inject'];
  /** Returns options, or only a strategy. */
  readonly useFactory: OptionsFactory['useFactory'];
}

type Written = WithDurations<ClusterOptions> | StrategySource;

/** A provider for `useClass` and `useExisting` of `ClusterModule.forRootAsync()`. */
export interface ClusterOptionsFactory {
  /** Returns options, or only a strategy. */
  createClusterOptions(): Written | Promise<Written>;
}

type OptionsSource = Omit<ClusterModuleAsyncOptions, 'useFactory'> &
  (
    | Pick<FactoryProvider<Written | Promise<Written>>, 'useFactory'>
    | { readonly useClass: Type<ClusterOptionsFactory> }
    | { readonly useExisting: InjectionToken<ClusterOptionsFactory> }
  );

/**
 * Makes the application a node of a cluster. Provides `Cluster`, `ClusterEvents`, `ClusterDiscovery`,
 * `ClusterLeadership`, `ClusterStore`, `ClusterBus`, `ClusterLocks`, `ClusterRateLimiter` and `ClusterCrons` globally. Import it once, in the root module,
 * by `forRoot()` or `forRootAsync()`.
 */
@Module({})
export class ClusterModule {
  constructor(@Inject(ModulesContainer) modules: ModulesContainer) {
    // Feature modules may import the class without options, although its providers are global.
    const registered = [...modules.values()].filter(
      ({ metatype, providers }) => metatype === ClusterModule && providers.has(CLUSTER_OPTIONS),
    );
    if (registered.length === 0) {
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        'ClusterModule is imported without options: import ClusterModule.forRoot() in the root module',
      );
    }
    if (registered.length > 1) {
      throw new ClusterError(
        'CLUSTER_ALREADY_REGISTERED',
        `ClusterModule.forRoot() is imported ${registered.length} times in one application. An application is one node: ` +
          'import it once, in the root module; its providers are global.',
      );
    }
  }

  /**
   * Configures the node by the environment, a strategy, options, or a strategy and options. A strategy is the
   * result of `gossip()` and similar functions, an instance of your own, or a class. Nest instantiates a
   * class with the providers of `imports`.
   *
   * @example
   * ```ts
   * ClusterModule.forRoot({ engine: process.env['DATABASE_URL'], schedules: 'indexed' });
   * ```
   */
  static forRoot(options?: WithDurations<ClusterModuleOptions>): DynamicModule;
  /** A strategy and further options. */
  static forRoot(strategy: StrategySource, options?: WithDurations<ClusterModuleOptions>): DynamicModule;
  static forRoot(
    first: StrategySource | WithDurations<ClusterModuleOptions> = {},
    second: WithDurations<ClusterModuleOptions> = {},
  ): DynamicModule {
    const { imports = [], ...options } = isSource(first) ? { ...second, strategy: first } : first;
    return clusterModule(imports, {
      provide: CLUSTER_OPTIONS,
      useFactory: () => hideSecrets(options as Given),
    });
  }

  /** Options or a strategy from `useFactory`, or from the `ClusterOptionsFactory` that `useClass` or `useExisting` names. */
  static forRootAsync(source: OptionsSource): DynamicModule;
  /** Options or a strategy from a factory with injected providers. */
  static forRootAsync(source: ClusterModuleAsyncOptions): DynamicModule;
  static forRootAsync(source: OptionsSource): DynamicModule {
    const { inject = [], useFactory, providers } = readSource(source);
    return clusterModule(
      source.imports ?? [],
      {
        provide: CLUSTER_OPTIONS,
        inject,
        useFactory: async (...injected) => hideSecrets((await useFactory(...injected)) as Given),
      },
      providers,
    );
  }
}

function readSource(
  source: OptionsSource,
): Pick<FactoryProvider<unknown>, 'inject' | 'useFactory'> & { readonly providers: Type[] } {
  if ('useFactory' in source && source.useFactory)
    return { inject: source.inject, useFactory: source.useFactory, providers: [] };
  const providers = 'useClass' in source && source.useClass ? [source.useClass] : [];
  const token = providers[0] ?? ('useExisting' in source ? source.useExisting : undefined);
  const useFactory = (factory?: Partial<ClusterOptionsFactory>): unknown => {
    if (typeof factory?.createClusterOptions === 'function') return factory.createClusterOptions();
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      'ClusterModule.forRootAsync() has no source of options; pass useFactory, or useClass or useExisting with a class that has the method createClusterOptions()',
    );
  };
  return { inject: token === undefined ? [] : [token], useFactory, providers };
}

/** Each public provider with its internal token. */
const PARTS = FEATURES.flatMap(({ offers }) => (offers ? [offers] : []));

function clusterModule(
  imports: NonNullable<ModuleMetadata['imports']>,
  options: OptionsFactory,
  sources: readonly Type[] = [],
): DynamicModule {
  return {
    module: ClusterModule,
    global: true,
    imports: [DiscoveryModule, ClusterStartModule, ClusterDrainModule, ...imports],
    providers: [
      options,
      ...sources,
      {
        provide: RESOLVED_OPTIONS,
        // The worker thread starts first, and loads its code while the key is derived from the secret.
        inject: [CLUSTER_OPTIONS, CREATE_CONTROL_PLANE],
        useFactory: (given: Given) => {
          const resolved = resolveOptions(optionsOf(given), process.env);
          logNotes(resolved.notes);
          return resolved;
        },
      },
      { provide: RUNTIME, inject: [RESOLVED_OPTIONS], useFactory: runtimeOf },
      ...FEATURES.flatMap(({ providers }) => providers),
      ApplicationParts,
      Milestones,
      ShortProcess,
      ClusterRuntime,
      HookOrder,
      ConflictCheck,
      ORM_CHECK,
      ...PARTS.flatMap(([own, part, behind]) => [
        { provide: own, useClass: behind ?? part },
        behind ? part : { provide: part, useExisting: own },
      ]),
    ],
    exports: [
      JobStatus,
      LockListings,
      RunSearch,
      ClusterRuntime,
      ConflictCheck,
      HandlerExplorer,
      HookOrder,
      NestTimers,
      LocalNode,
      RESOLVED_OPTIONS,
      RUNTIME,
      HANDLER_INSTANCES,
      OWN_BUS,
      OWN_CLUSTER,
      OWN_EVENTS,
      ...PARTS.map(([, part]) => part),
    ],
  };
}
