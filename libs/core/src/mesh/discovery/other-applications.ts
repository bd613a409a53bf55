/**
 * Warns once when a node of another application is in this cluster. Both would share one store and one
 * leader, so leader-only work of one of them would never run. Applications are recognized by the generated
 * names of their nodes.
 */
import { baseOf } from '../../options/node-address.js';
import type { ClusterWarnings } from '../../node/warnings/warnings.js';

export class OtherApplications {
  constructor(
    private readonly warnings: ClusterWarnings,
    private readonly cluster: string,
    /** Name of this node, if it was generated. */
    private readonly ownName: string | undefined,
  ) {}

  met(name: string): void {
    const own = this.ownName === undefined ? undefined : baseOf(this.ownName);
    const theirs = baseOf(name);
    if (own === undefined || theirs === undefined || own === theirs) return;
    this.warnings.raise(
      'CLUSTER_OTHER_APPLICATION',
      `${name} runs the application ${theirs} and this node runs ${own}, but both are in cluster ${this.cluster}: they share one ` +
        'leader and one store, so leader-only work of one of them never runs. Give each application a CLUSTER_NAME of ' +
        'its own; if they are one application, give all its nodes the same CLUSTER_NODE_BASENAME',
    );
  }
}
