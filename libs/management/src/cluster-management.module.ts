/** `ClusterManagementModule`: monitoring and control of the cluster over HTTP, on any node. */
import { Module, type DynamicModule, type FactoryProvider } from '@nestjs/common';
import { RouterModule } from '@nestjs/core';
import { flagOption } from '@nest-cluster/core/internal';
import { AuditLog } from './access/audit-log.js';
import { AccessGuard } from './access/access.guard.js';
import { FailedLogins } from './access/failed-logins.js';
import { PageAnnouncer } from './access/page-announcer.js';
import { EventHistory } from './events/event-history.js';
import { JobEvents } from './events/job-events.js';
import { EventHub } from './events/event-hub.js';
import { EventsController } from './events/events.controller.js';
import { HistoryController } from './events/history.controller.js';
import { GroupsController } from './groups/groups.controller.js';
import { BodyReader } from './http/body-reader.js';
import { RequestGuard } from './routing/request.guard.js';
import { RequestHook } from './http/request-hook.js';
import { KeyMask } from './access/key-mask.js';
import { SessionBypass } from './http/session-bypass.js';
import { UnknownRouteController } from './routing/unknown-route.controller.js';
import { CronsController } from './crons/crons.controller.js';
import { RunsController } from './crons/runs.controller.js';
import { HandlersController } from './crons/handlers.controller.js';
import { SchedulesController } from './crons/schedules.controller.js';
import { LoadController } from './load/load.controller.js';
import { LoadReadings } from './load/load-readings.js';
import { LocksController } from './locks/locks.controller.js';
import {
  DEFAULT_PATH,
  MANAGEMENT_ROUTES,
  RESOLVED_MANAGEMENT,
  cleanPath,
  resolveManagement,
  type ManagementOptions,
  type ManagementRoutes,
} from './management-options.js';
import { ClusterController } from './nodes/cluster.controller.js';
import { ClusterReport } from './nodes/cluster-report.js';
import { ElectionsController } from './nodes/elections.controller.js';
import { LeaderController } from './nodes/leader.controller.js';
import { NodeCommands } from './nodes/node-commands.js';
import { Joining } from './events/joining.js';
import { NodeRpc } from './peers/node-rpc.js';
import { NodesController } from './nodes/nodes.controller.js';
import { OwnView } from './nodes/own-view.js';
import { ViewCache } from './nodes/view-cache.js';
import { describeCalls } from './openapi/describe-operations.js';
import { PageController } from './page/page.controller.js';
import { BackupController } from './store/backup.controller.js';
import { KeysController } from './store/keys.controller.js';
import { PartitionReports } from './store/partition-reports.js';
import { PartitionsController } from './store/partitions.controller.js';
import { VotersController } from './nodes/voters.controller.js';
import { LoadHistory } from './load/load-history.js';
import { Viewpoint } from './peers/viewpoint.js';
import { decorateController } from './routing/decorate-controller.js';
import { CallReader, OPERATIONS } from './routing/call-reader.js';
import { listHandlers } from './openapi/operation.js';
import { LeaveCheck } from './nodes/leave-check.js';

/** Options from a factory. `path` and other settings of routes must be given directly. */
export interface ManagementAsyncOptions extends ManagementRoutes {
  /** Providers that Nest passes to the factory, in this order. Default: none. */
  readonly inject?: FactoryProvider['inject'];
  /** Returns the options, or a promise of them. */
  readonly useFactory: FactoryProvider<ManagementOptions | Promise<ManagementOptions>>['useFactory'];
}

/** The last one handles all remaining routes. */
const CONTROLLERS = [
  ClusterController,
  NodesController,
  LeaderController,
  VotersController,
  KeysController,
  BackupController,
  GroupsController,
  ElectionsController,
  LocksController,
  CronsController,
  SchedulesController,
  HandlersController,
  RunsController,
  PartitionsController,
  EventsController,
  HistoryController,
  LoadController,
  PageController,
  UnknownRouteController,
];

/** Runs when the module is defined, before an application can create a document with `@nestjs/swagger`. */
const DESCRIBED = Symbol('DESCRIBED');

/**
 * REST API, event stream, OpenAPI description and web page for the application's cluster. Import it next to
 * `ClusterModule`.
 */
@Module({})
export class ClusterManagementModule {
  /**
   * Configures the module. The options are validated at start. One `CLUSTER_OPTIONS_INVALID` reports all
   * problems.
   */
  static forRoot({
    path,
    guards,
    decorators,
    swagger,
    imports,
    ...options
  }: ManagementOptions & ManagementRoutes = {}): DynamicModule {
    return managementModule({ path, guards, decorators, swagger, imports }, [], () => options);
  }

  /** Takes everything but the settings of routes from a factory with injected providers. */
  static forRootAsync({ inject = [], useFactory, ...routes }: ManagementAsyncOptions): DynamicModule {
    return managementModule(routes, inject, useFactory);
  }
}

function managementModule(
  routes: ManagementRoutes,
  inject: NonNullable<FactoryProvider['inject']>,
  optionsOf: ManagementAsyncOptions['useFactory'],
): DynamicModule {
  const path = cleanPath(routes.path ?? DEFAULT_PATH);
  const controllers = CONTROLLERS.map((controller) =>
    decorateController(controller, routes.decorators ?? []),
  );
  return {
    module: ClusterManagementModule,
    imports: [RouterModule.register([{ path, module: ClusterManagementModule }]), ...(routes.imports ?? [])],
    controllers,
    providers: [
      { provide: MANAGEMENT_ROUTES, useValue: routes },
      {
        provide: RESOLVED_MANAGEMENT,
        inject,
        // The options contain the token in plain text, so they are not provided.
        useFactory: async (...args: Parameters<typeof optionsOf>) =>
          resolveManagement(await optionsOf(...args), routes, process.env),
      },
      {
        provide: DESCRIBED,
        useFactory: () => describeCalls(controllers, flagOption('swagger', routes.swagger, true)),
      },
      { provide: OPERATIONS, useValue: controllers.flatMap(listHandlers).flatMap(([, call]) => call ?? []) },
      CallReader,
      AccessGuard,
      RequestGuard,
      FailedLogins,
      BodyReader,
      RequestHook,
      SessionBypass,
      KeyMask,
      PageAnnouncer,
      NodeRpc,
      OwnView,
      ViewCache,
      PartitionReports,
      ClusterReport,
      LeaveCheck,
      NodeCommands,
      EventHub,
      JobEvents,
      EventHistory,
      Joining,
      LoadReadings,
      LoadHistory,
      AuditLog,
      Viewpoint,
    ],
  };
}
