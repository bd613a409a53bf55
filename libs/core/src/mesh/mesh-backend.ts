/** The backend in which the nodes link with each other, and decide by their own votes. */
import { Inject, Injectable } from '@nestjs/common';
import { createQuorumLeadership } from './control-plane/quorum-leadership.js';
import { Registers } from './registers/registers.js';
import type { createControlPlane } from './control-plane/control-plane.js';
import type { ControlPlane } from '../backend/control-plane.js';
import { announce } from './announcement.js';
import { attempt } from '../node/attempt.js';
import type { Backend, OpenBackend, ApplicationSetup } from '../node/backend.js';
import { isNameChosen, planeConfig } from './plane-config.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { assumptionsOf, listOptions } from './voting-options.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { CREATE_CONTROL_PLANE, RESOLVED_OPTIONS } from '../node/tokens.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { namePort } from './bind-failure.js';
import { NodeDisk } from './disk/node-disk.js';
import { MeshNode, type RunningMesh } from './mesh-node.js';
import { checkSetup } from './setup-check.js';
import { StoreLifecycle } from './store-lifecycle.js';

@Injectable()
export class MeshBackend implements Backend {
  private plane: ControlPlane | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(CREATE_CONTROL_PLANE) private readonly createPlane: typeof createControlPlane,
    @Inject(MeshNode) private readonly node: MeshNode,
    @Inject(StoreLifecycle) private readonly store: StoreLifecycle,
    @Inject(Registers) private readonly registers: Registers,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(NodeDisk) private readonly disk: NodeDisk,
  ) {}

  async open(application: ApplicationSetup): Promise<OpenBackend> {
    const { options, node, store } = this;
    const { shutdown } = node;
    const loaded = await shutdown.orStop(application.strategy());
    application.checkLeaderWork((work) => checkSetup(options, loaded, work));
    const resolver = await shutdown.orStop(application.resolver());
    const { dataPort, ...stores } = await namePort('data', store.listen(loaded.facts, resolver));
    shutdown.check();
    const plane = this.createPlane(planeConfig(options, loaded.facts, dataPort, stores.data.disk));
    this.plane = plane;
    const quorum = createQuorumLeadership(plane, assumptionsOf(options, loaded.facts));
    const self = await shutdown.orStop(namePort('control', plane.listen()));
    const keepsName = isNameChosen(options, loaded.facts);
    const leadership = application.leadership(quorum);
    announce(new TextLogger('Cluster'), this.warnings, options, self, loaded.strategy.name);
    const keepsList = leadership.listKeeper && listOptions(options, loaded.facts);
    const listed: RunningMesh['listed'] = keepsList && ((kept) => this.registers.listed(kept));
    const running: RunningMesh = { ...loaded, ...stores, plane, leadership, keepsName, listed };
    return {
      running,
      self,
      // The data plane knows of a change before the application does.
      join: () => plane.start(store, node, ...node.parts, quorum),
      orRefusal: (wait) => this.disk.orRefusal(wait),
    };
  }

  async close(): Promise<void> {
    await attempt('leave the cluster', () => this.plane?.leave());
    await attempt('close the store', () => this.store.close());
    await attempt('close the links', () => this.plane?.close());
  }
}
