/** The only file that knows both backends. It connects the features with one of them, and lends the engine's store to a mesh with `store.engine`. */
import { EngineLockTable } from '../engine/cluster/lock-table.js';
import { Registers } from '../mesh/registers/registers.js';
import { MeshBackend } from '../mesh/mesh-backend.js';
import { MeshNode } from '../mesh/mesh-node.js';
import { VoterLifecycle } from '../mesh/voters/voter-lifecycle.js';
import { LocalNode } from '../node/local-node.js';
import type { Feature } from '../node/node-part.js';
import {
  BACKEND,
  REGISTER_TABLE,
  RESOLVED_OPTIONS,
  RUNTIME,
  STANDING,
  CREATE_MIRROR,
  EMBEDDED_REGISTERS,
  OWN_BUS,
} from '../node/tokens.js';
import type { Provider, Type } from '@nestjs/common';
import type { Runtime } from '../support/runtime.js';
import { EngineBackend } from '../engine/engine-backend.js';
import { EngineStanding } from '../engine/engine-standing.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { StoreClock } from '../coordination/store-clock.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import type { CreateMirror } from '../backend/mirrored-store.js';
import { MirrorStore } from '../engine/store/mirror-store.js';

export const BACKENDS: Feature = {
  providers: [
    {
      provide: MeshNode,
      inject: [RESOLVED_OPTIONS, RUNTIME, LocalNode],
      useFactory: (options: ResolvedOptions, runtime: Runtime, node: LocalNode) =>
        options.engine ? new MeshNode(options, runtime) : node,
    },
    { provide: EMBEDDED_REGISTERS, useExisting: Registers },
    {
      provide: CREATE_MIRROR,
      inject: [RESOLVED_OPTIONS, StoreClock, OWN_BUS],
      useFactory:
        ({ store }: ResolvedOptions, clock: StoreClock, bus: ClusterBus): CreateMirror =>
        (name, engine, countLinks) =>
          new MirrorStore(name, engine, store, countLinks, clock, bus.internals.writes),
    },
    chooseProvider(BACKEND, MeshBackend, EngineBackend),
    chooseProvider(REGISTER_TABLE, Registers, EngineLockTable),
    chooseProvider(STANDING, VoterLifecycle, EngineStanding),
  ],
};

function chooseProvider(provide: symbol, mesh: Type, engine: Type): Provider {
  return {
    provide,
    inject: [RESOLVED_OPTIONS, mesh, engine],
    useFactory: (options: ResolvedOptions, ofMesh: object, ofEngine: object) =>
      options.engine ? ofEngine : ofMesh,
  };
}
