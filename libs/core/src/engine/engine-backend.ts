/** The backend in which a node talks only to its engine (G1). It registers its part when it opens, so it stays idle in a mesh. */
import { hostname } from 'node:os';
import { Inject, Injectable } from '@nestjs/common';
import { invariant, type Address, type NodeName } from '@nest-cluster/protocol';
import { EngineLockTable } from './cluster/lock-table.js';
import { EngineNode } from './cluster/engine-node.js';
import { EphemeralEntries } from '../channels/ephemeral/ephemeral-entries.js';
import { MESH_RUNS } from './cluster/engine-incarnation.js';
import type { EngineTask } from './cluster/engine-access.js';
import type { EngineConnection, EngineSpace } from '../backend/cluster-engine.js';
import { inBackground, type Runtime } from '../support/runtime.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { ClockWatch } from '../coordination/clock-watch.js';
import { StoreClock } from '../coordination/store-clock.js';
import { RegisterLease } from '../leases/register-lease.js';
import { SharedServer } from '../leases/shared-server.js';
import { attempt } from '../node/attempt.js';
import type { Backend, OpenBackend, ApplicationSetup } from '../node/backend.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { MirrorStore } from './store/mirror-store.js';
import { RequestCounts } from '../store/records/request-counts.js';
import { SessionRecords } from '../store/records/session-records.js';
import { StoreReporter } from '../store/store-reporter.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { OWN_BUS, RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { traceparent } from '../telemetry/traced.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { EngineStanding } from './engine-standing.js';
import { otherName } from '../options/node-address.js';
import { drawRandom } from '../node/incarnation-draws.js';
import { BEHIND_ALL } from '../backend/priority.js';
import type { Messaging } from '../node/node-part.js';
import { StoreEngineRequests } from './store/engine-requests.js';

/** Duration of a warning after the last failure, if the task is not tried again, in milliseconds. */
const FAILED_MS = 60_000;

const NO_LINKS = { transport: { bytesIn: 0, bytesOut: 0, links: [] }, rejected: {} };

@Injectable()
export class EngineBackend implements Backend {
  private readonly logger = new TextLogger('Cluster');
  private opened:
    | { readonly connection: EngineConnection; readonly plane: EngineNode; readonly store: MirrorStore }
    | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(EphemeralEntries) private readonly entries: EphemeralEntries,
    @Inject(EngineLockTable) private readonly table: EngineLockTable,
    @Inject(EngineStanding) private readonly standing: EngineStanding,
    @Inject(StoreReporter) private readonly reporter: StoreReporter,
    @Inject(SessionRecords) private readonly sessionRecords: SessionRecords,
    @Inject(RequestCounts) private readonly requestCounts: RequestCounts,
    @Inject(ClockWatch) private readonly clocks: ClockWatch,
    @Inject(StoreClock) private readonly storeClock: StoreClock,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {}

  async open(application: ApplicationSetup): Promise<OpenBackend> {
    const { options, node, runtime } = this;
    const { engine, cluster } = options;
    invariant(engine !== undefined, 'only a node with an engine opens this backend');
    const connection = await engine.connect(cluster);
    connection.watchSplit?.((text) =>
      text === undefined
        ? this.warnings.clear('CLUSTER_ENGINE_SPLIT')
        : this.warnings.raise('CLUSTER_ENGINE_SPLIT', text),
    );
    const plane = this.createPlane(engine.name, connection);
    const store = new MirrorStore(
      engine.name,
      connection.space('store'),
      options.store,
      () => NO_LINKS,
      this.storeClock,
      this.bus.internals.writes,
    );
    this.opened = { connection, plane, store };
    if (connection.records) {
      const requests = new StoreEngineRequests(engine.name, options.store, this.storeClock.runtime);
      this.sessionRecords.open(connection.records, requests, store.watchRefusals('keep web sessions'));
    }
    if (connection.counts) this.requestCounts.open(connection.counts, store);
    this.table.registerStore(() => {
      const head = connection.storeHeadAtLock?.();
      return head !== undefined && store.hasReached(head);
    });
    this.logger.log(`${plane.self.name} is in cluster ${cluster}, and talks only to ${engine.name}`);
    for (const line of options.unusedWithEngine)
      this.warnings.raise('CLUSTER_OPTION_UNUSED', line, { about: line });
    const lease = new RegisterLease(
      `${engine.name}-lease`,
      new SharedServer(() => plane.leases),
      inBackground(runtime),
    );
    this.registerPart(plane, store, connection.space('locks'));
    const data: Messaging = {
      get isMember() {
        return plane.isMember;
      },
      get bus() {
        return plane.bus;
      },
      leads: (leader) => this.standing.noteLeader(leader !== undefined),
    };
    return {
      running: {
        plane,
        data,
        store,
        storeEngine: connection.space('store'),
        records: { engine: store, isShared: false },
        schedules: connection.schedules,
        isNewCluster: () => plane.isNewCluster,
        leadership: application.leadership(lease),
        keepsName: true,
      },
      self: plane.self,
      join: () => plane.subscribe([node, ...node.parts]),
      orRefusal: (wait) => wait,
    };
  }

  async close(): Promise<void> {
    const { opened } = this;
    this.entries.close();
    await attempt('leave the cluster', () => opened?.plane.leave());
    await attempt('close the store', () => opened?.store.close());
    await attempt('close its connections', () => opened?.connection.close());
    this.standing.close();
    this.reporter.close();
  }

  private createPlane(engine: string, connection: EngineConnection): EngineNode {
    const { options, entries, table, runtime } = this;
    // Instances on Cloud Run share their host name and process id, and the name of a crashed process stays taken for a session.
    const name = options.name ?? otherName(options.fallbackName, drawRandom(runtime));
    const { role, priority, sessionMs, leadership, membership } = options;
    const { handlers, writes } = this.bus.internals;
    const bus = { ...options.bus, handlers, writes, traceparent };
    return new EngineNode(
      {
        name: name as NodeName,
        address: `${hostname()}:0` as Address,
        priority: leadership.candidate ? priority : BEHIND_ALL,
        ...(role !== 'member' && { role: 'observer' }),
      },
      {
        engine,
        connection,
        sessionMs,
        rememberMs: membership.rememberMs,
        bus,
        entries,
        table,
        runtime,
      },
      {
        problem: (task, cause) => this.reportProblem(engine, task, cause),
        failed: (error) => {
          this.logger.reportFailure('this node joins again, because its membership failed', error);
          if (this.node.state === 'member') void this.node.startOver('join again');
        },
      },
    );
  }

  private registerPart(plane: EngineNode, store: MirrorStore, space: EngineSpace): void {
    const { clocks, warnings } = this;
    const readClock = async (signal: AbortSignal): Promise<number | undefined> =>
      space.readClock && (await space.readClock(signal)) / 1_000;
    let isNameTaken = false;
    this.node.register('engine', {
      connect: (self) => {
        isNameTaken = false;
        plane.start();
        // A client appears as an observer, but may write.
        store.start(this.options.role === 'client' ? { ...self, role: undefined } : self, this.reporter);
      },
      enter: () => clocks.start(plane, readClock),
      viewed: () => {
        if (plane.isBesideMesh) warnings.raise('CLUSTER_MESH_RUNS', MESH_RUNS);
        else warnings.clear('CLUSTER_MESH_RUNS');
      },
      event: ({ type }) => {
        if (type === 'nameTaken' || type === 'nameFreed') isNameTaken = type === 'nameTaken';
      },
      release: () => clocks.stop(),
      flush: (timeoutMs) => plane.flushMessages(timeoutMs),
      left: () => {
        warnings.clearAll('CLUSTER_ENGINE_FAILED');
        void store.stop();
      },
      obstacles: { storeLags: () => !store.isReady || store.isLagging, nameTaken: () => isNameTaken },
    });
  }

  private reportProblem(engine: string, task: EngineTask, cause: string | undefined): void {
    const code = 'CLUSTER_ENGINE_FAILED';
    const { warnings } = this;
    if (cause === undefined) return warnings.clear(code, task, `this node can ${task} in ${engine} again`);
    const ending = ` in ${engine}: ${cause}`;
    const text = `this node cannot ${task}${ending}`;
    // An outage or a wrong password fails all tasks, and the first of them speaks for the others (N7).
    const first = warnings.list().find((each) => each.code === code && each.message.endsWith(ending));
    if (first === undefined || first.message === text)
      warnings.raise(code, text, { about: task, lastsMs: FAILED_MS });
  }
}
