/** How a node opens, joins and closes its backend. */
import type { NodeInfo } from '@nest-cluster/protocol';
import type { RunningNode } from './node-part.js';
import type { OwnLeadershipProvider } from '../backend/leadership-provider.js';
import type { ConflictResolver } from '../backend/store-provider.js';
import type { LoadedStrategy } from '../options/strategy-facts.js';

/** The parts that the application has given in its options, as instances. */
export interface ApplicationSetup {
  strategy(): Promise<LoadedStrategy>;
  resolver(): Promise<ConflictResolver | undefined>;
  /** The configured leadership provider, or else that of the backend. */
  leadership(ofBackend: OwnLeadershipProvider): OwnLeadershipProvider;
  /** Lets `check` refuse the work that needs a leader: what the application has now, and each such handler of a lazy module. */
  checkLeaderWork(check: (work: string) => void): void;
}

export interface Backend {
  /** Binds the ports, or connects to the engine. No other node learns of this one yet. */
  open(application: ApplicationSetup): Promise<OpenBackend>;
  /** Leaves the cluster, and closes all that `open` has opened, also if it failed. */
  close(): Promise<void>;
}

export interface OpenBackend {
  readonly running: RunningNode;
  readonly self: NodeInfo;
  /** Begins to report events to the parts of the node. Call it in the turn in which the first incarnation starts. */
  readonly join: () => void;
  /** Settles like a wait of the start, or rejects if the cluster refuses this node first. */
  readonly orRefusal: (wait: Promise<void>) => Promise<void>;
}
