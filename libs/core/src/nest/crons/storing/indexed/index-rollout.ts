/** Which nodes have the option `schedules`. The switch waits for all of them, because a node of version 0.2 cannot read the index (Q12). */
import type { EphemeralEntries, EphemeralSpace } from '../../../../planes/index.js';
import type { Cluster } from '../../../cluster.js';

/** What a node announces if it can run schedules with large data (Q16). Releases before 0.7 announce `true`, and read no value. */
const RUNS_LARGE_DATA = 1;

export class IndexRollout {
  private readonly space: EphemeralSpace;
  /** Whether each of these incarnations can run schedules with large data. */
  private readonly agreeing = new Map<string, boolean>();
  /** The nodes that had not agreed at the last check, and at the one before. */
  private lackingBefore: readonly (readonly string[])[] = [[], []];

  constructor(
    entries: EphemeralEntries,
    private readonly cluster: Cluster,
    agreed: () => void,
  ) {
    this.space = entries.space('index', {
      written: ({ node, value }) => {
        this.agreeing.set(node.incarnation, value.peek() !== true);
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
    this.space.write('', RUNS_LARGE_DATA);
  }

  /** The names of the live nodes that have agreed, but cannot run schedules with large data. */
  findOlder(): readonly string[] {
    return this.cluster.nodes
      .filter(({ up, incarnation }) => up && this.agreeing.get(incarnation) === false)
      .map(({ name }) => name);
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
