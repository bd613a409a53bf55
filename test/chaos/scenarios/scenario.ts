import type { Profile } from '../history/records.js';
import type { ClusterSettings } from '../lab/cluster.js';
import type { ScenarioCluster } from './scenario-cluster.js';

/** A specific combination of faults, step by step. */
export interface Scenario {
  /** The expected behaviour. */
  readonly title: string;
  readonly profile: Partial<Profile> & Pick<Profile, 'hosts'>;
  readonly env?: ClusterSettings['env'];
  /** Maximum number of runs, if the result depends on chance. */
  readonly tries?: number;
  /** The nodes must converge afterwards, and are then checked. */
  readonly isSettled: boolean;
  readonly run: (cluster: ScenarioCluster) => Promise<void>;
  /** Checks after the nodes should have converged. */
  readonly after?: (cluster: ScenarioCluster) => Promise<void>;
}
