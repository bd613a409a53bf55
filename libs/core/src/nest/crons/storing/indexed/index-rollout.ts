/** Which nodes have the option `schedules`. The switch waits for all of them, because a node of version 0.2 cannot read the index (Q12). */
import type { EphemeralEntries, EphemeralSpace } from '../../../../planes/index.js';
import type { Cluster } from '../../../cluster.js';

export class IndexRollout {
  private readonly space: EphemeralSpace;
  private readonly agreeing = new Set<string>();

  constructor(
    entries: EphemeralEntries,
    private readonly cluster: Cluster,
  ) {
    this.space = entries.space('index', {
      written: ({ node }) => void this.agreeing.add(node.incarnation),
      deleted: ({ node }) => void this.agreeing.delete(node.incarnation),
    });
  }

  /** This node has the option, has found the marker, or is no member and would follow it. */
  agree(): void {
    this.space.write('', true);
  }

  /** The names of the other live nodes that have not agreed. */
  findLacking(): readonly string[] {
    const { nodes, self } = this.cluster;
    return nodes
      .filter(
        ({ up, incarnation }) => up && incarnation !== self.incarnation && !this.agreeing.has(incarnation),
      )
      .map(({ name }) => name);
  }
}
