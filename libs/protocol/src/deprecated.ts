// Names of earlier releases. They keep working; docs/upgrading.md lists what to use instead.
import type { Instant } from './instant.js';
import { NodeMachine, type NodeMachineConfig } from './node-machine.js';

export {
  /** @deprecated Use `NodeInput`. */
  type NodeInput as Input,
  /** @deprecated Use `NodeEffect`. */
  type NodeEffect as Effect,
  /** @deprecated Use `ControlMachine`. */
  type ControlMachine as Machine,
} from './machine.js';
export {
  /** @deprecated Use `voterIdAmong`. */
  voterIdAmong as seatAmong,
} from './node.js';
export {
  /** @deprecated Use `isDiscoveryComplete`. */
  isDiscoveryComplete as isSettled,
  /** @deprecated Use `ClusterSnapshot`. */
  type ClusterSnapshot as Surroundings,
  /** @deprecated Use `ConcurrentWrite`. */
  type ConcurrentWrite as Candidate,
} from './store/index.js';

/** @deprecated Use `new NodeMachine(config, now)`. */
export function createNodeMachine(config: NodeMachineConfig, now: Instant): NodeMachine {
  return new NodeMachine(config, now);
}
