import { createDataPlane } from './data-plane/data-plane.js';
import { Registers } from './registers/registers.js';
import type { Feature } from '../node/node-part.js';
import { CREATE_DATA_PLANE } from '../node/tokens.js';
import { CONTROL_PLANE_PROVIDERS } from './control-plane-providers.js';
import { FoundingGate } from './founding-gate.js';
import { LeaderHandover } from './leader-handover.js';
import { MeshBackend } from './mesh-backend.js';
import { MissedLeader } from './missed-leader.js';
import { StoreLifecycle } from './store-lifecycle.js';
import { UnreachablePeers } from './unreachable-peers.js';

export const MESH: Feature = {
  providers: [
    ...CONTROL_PLANE_PROVIDERS,
    { provide: CREATE_DATA_PLANE, useValue: createDataPlane },
    Registers,
    StoreLifecycle,
    FoundingGate,
    LeaderHandover,
    UnreachablePeers,
    MissedLeader,
    MeshBackend,
  ],
};
