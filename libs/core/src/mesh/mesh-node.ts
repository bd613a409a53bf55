/** The life of this node as the parts of the mesh see it. */
import type { DataPlane } from './data-plane/data-plane.js';
import type { ControlPlane } from '../backend/control-plane.js';
import { LocalNode } from '../node/local-node.js';
import type { RunningNode } from '../node/node-part.js';
import type { LoadedStrategy } from '../options/strategy-facts.js';

export interface RunningMesh extends RunningNode, LoadedStrategy {
  readonly plane: ControlPlane;
  readonly data: DataPlane;
}

/**
 * In a mesh, this is the `LocalNode` itself. With an engine, it is a node that never starts, so the parts of the mesh stay idle:
 * `forRootAsync()` learns the backend too late to leave their providers out.
 */
export class MeshNode extends LocalNode<RunningMesh> {}
