/** `ClusterModule`: makes a Nest application a node of a cluster. Global, and imported once. */
import {
  Inject,
  Module,
  type DynamicModule,
  type FactoryProvider,
  type ModuleMetadata,
} from '@nestjs/common';
import { DiscoveryModule, ModulesContainer } from '@nestjs/core';
import { ClusterError } from '@nest-cluster/protocol';
import { createDataPlane, EphemeralEntries, Registers } from '../planes/index.js';
import { runtimeOf } from '../ports/runtime.js';
import { Cluster } from './cluster.js';
import { ClusterDiscovery } from './discovery/cluster-discovery.js';
import { ClusterEvents } from './events/cluster-events.js';
import { ClusterLeadership } from './leadership/cluster-leadership.js';
import { Elections } from './leadership/elections/elections.js';
import type { ClusterModuleOptions, ClusterOptions, StrategySource } from './options/cluster-options.js';
import { ApplicationParts } from './lifecycle/application-parts.js';
import { NodeReporter } from './events/node-reporter.js';
import { ClockWatch } from './warnings/clock-watch.js';
import { DiscoveryLifecycle } from './discovery/discovery-lifecycle.js';
import { LeadershipLifecycle } from './leadership/leadership-lifecycle.js';
import { NodeLifecycle } from './lifecycle/node-lifecycle.js';
import { StoreReporter } from './store/store-reporter.js';
import { StoreLifecycle } from './store/store-lifecycle.js';
import { CONTROL_PLANE_PROVIDERS } from './lifecycle/control-plane-providers.js';
import { ClusterRuntime } from './lifecycle/cluster-runtime.js';
import { ClusterStore } from './store/cluster-store.js';
import { ClusterClock } from './coordination/cluster-clock.js';
import { Decisions } from './coordination/decisions.js';
import { ClusterCrons } from './crons/cluster-crons.js';
import { Coordination } from './coordination/coordination.js';
import { CronJobs } from './crons/cron-jobs.js';
import { ClusterLocks } from './locks/cluster-locks.js';
import { ConditionalEntries } from './store/conditional-entries.js';
import { ClusterBus } from './bus/cluster-bus.js';
import { hideSecrets, optionsOf } from './options/given-options.js';
import { HandlerExplorer } from './events/handler.explorer.js';
import { isSource } from './options/read-strategy.js';
import { resolveOptions } from './options/resolve-options.js';
import { StoreSubscriptions } from './store/store-subscriptions.js';
import { ClusterWarnings } from './warnings/warnings.js';
import {
  CLUSTER_OPTIONS,
  CREATE_CONTROL_PLANE,
  CREATE_DATA_PLANE,
  HANDLER_INSTANCES,
  OWN_BUS,
  OWN_CLUSTER,
  OWN_CRONS,
  OWN_DISCOVERY,
  OWN_EVENTS,
  OWN_LEADERSHIP,
  OWN_LOCKS,
  OWN_STORE,
  RESOLVED_OPTIONS,
  RUNTIME,
} from './tokens.js';
import { ClusterErrorFilter } from './http/error-filter.js';
import { logNotes } from './options/option-reader.js';
import { SharedLimits } from './warnings/shared-limits.js';
import { StoreBudget } from './store/store-budget.js';
import { LossReporter } from './voters/loss-reporter.js';
import { VoterLifecycle } from './voters/voter-lifecycle.js';

type Given = ClusterOptions | StrategySource;
type OptionsFactory = FactoryProvider<Given | Promise<Given>>;

/** Options that depend on other providers. */
export interface ClusterModuleAsyncOptions extends Pick<ModuleMetadata, 'imports'> {
  /** Providers that Nest passes to the factory, in this order. Default: none. */
  readonly inject?: FactoryProvider['inject'];
  /** Returns options, or only a strategy. */
  readonly useFactory: OptionsFactory['useFactory'];
}

/**
 * Makes the application a node of a cluster. Provides `Cluster`, `ClusterEvents`, `ClusterDiscovery`,
 * `ClusterLeadership`, `ClusterStore`, `ClusterBus`, `ClusterLocks` and `ClusterCrons` globally. Import it once, in the root module,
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
   */
  static forRoot(options?: ClusterModuleOptions): DynamicModule;
  /** A strategy and further options. */
  static forRoot(strategy: StrategySource, options?: ClusterModuleOptions): DynamicModule;
  static forRoot(
    first: StrategySource | ClusterModuleOptions = {},
    second: ClusterModuleOptions = {},
  ): DynamicModule {
    const { imports = [], ...options } = isSource(first) ? { ...second, strategy: first } : first;
    return clusterModule(imports, { provide: CLUSTER_OPTIONS, useFactory: () => hideSecrets(options) });
  }

  /** Options or a strategy from a factory with injected providers. */
  static forRootAsync({ imports = [], inject = [], useFactory }: ClusterModuleAsyncOptions): DynamicModule {
    return clusterModule(imports, {
      provide: CLUSTER_OPTIONS,
      inject,
      useFactory: async (...injected) => hideSecrets(await useFactory(...injected)),
    });
  }
}

/** Each public provider with its internal token. */
const PARTS = [
  [OWN_CLUSTER, Cluster],
  [OWN_EVENTS, ClusterEvents],
  [OWN_DISCOVERY, ClusterDiscovery],
  [OWN_LEADERSHIP, ClusterLeadership],
  [OWN_STORE, ClusterStore],
  [OWN_BUS, ClusterBus],
  [OWN_LOCKS, ClusterLocks],
  [OWN_CRONS, ClusterCrons],
] as const;

function clusterModule(
  imports: NonNullable<ModuleMetadata['imports']>,
  options: OptionsFactory,
): DynamicModule {
  return {
    module: ClusterModule,
    global: true,
    imports: [DiscoveryModule, ...imports],
    providers: [
      options,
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
      ...CONTROL_PLANE_PROVIDERS,
      { provide: CREATE_DATA_PLANE, useValue: createDataPlane },
      EphemeralEntries,
      Registers,
      Decisions,
      Elections,
      ConditionalEntries,
      CronJobs,
      Coordination,
      StoreSubscriptions,
      ClusterWarnings,
      SharedLimits,
      StoreBudget,
      HandlerExplorer,
      { provide: HANDLER_INSTANCES, useExisting: HandlerExplorer },
      ApplicationParts,
      NodeReporter,
      StoreReporter,
      StoreLifecycle,
      ClockWatch,
      ClusterClock,
      DiscoveryLifecycle,
      LeadershipLifecycle,
      VoterLifecycle,
      LossReporter,
      NodeLifecycle,
      ClusterRuntime,
      ClusterErrorFilter,
      ...PARTS.flatMap(([own, part]) => [
        { provide: own, useClass: part },
        { provide: part, useExisting: own },
      ]),
    ],
    exports: [RESOLVED_OPTIONS, RUNTIME, HANDLER_INSTANCES, OWN_EVENTS, ...PARTS.map(([, part]) => part)],
  };
}
