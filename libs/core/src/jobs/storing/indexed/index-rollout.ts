/** Which nodes have the option `schedules`. The switch waits for all of them (Q12). */
import type { EphemeralEntries, EphemeralSpace } from '../../../channels/ephemeral/ephemeral-entries.js';
import type { Cluster } from '../../../membership/cluster.js';

/** The value of the announcement. A node of 0.9.0 would take `true` for an outdated release. */
const AGREED = 1;

export class IndexRollout {
  private readonly space: EphemeralSpace;
  private readonly agreeing = new Set<string>();
  /** The nodes that had not agreed at the last check, and at the one before. */
  private lackingBefore: readonly (readonly string[])[] = [[], []];

  constructor(
    entries: EphemeralEntries,
    private readonly cluster: Cluster,
    agreed: () => void,
  ) {
    this.space = entries.space('index', {
      written: ({ node }) => {
        this.agreeing.add(node.incarnation);
        agreed();
      },
      deleted: ({ node }) => void this.agreeing.delete(node.incarnation),
    });
  }

  /** The nodes that have not agreed for two checks. One that has just joined, or has just found the marker, needs a moment. */
  get lasting(): readonly string[] {
    return this.findLacking().filter((name) => this.lackingBefore.every((names) => names.includes(name)));
  }

  noteLackingNodes(): void {
    this.lackingBefore = [this.findLacking(), ...this.lackingBefore.slice(0, 1)];
  }

  /**
   * Announces that the switch need not wait for this node. It has the option, has found the marker, or is no member and would follow it.
   */
  agree(): void {
    this.space.write('', AGREED);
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
