/** Operations on the cluster for faults. */
import { snapshotOf } from '../clients/snapshots.js';
import type { ChaosCluster } from '../lab/cluster.js';
import type { NodeProcess } from '../lab/node-process.js';
import { between, type LinkState } from '../lab/links.js';
import type { Random } from '../random.js';
import { within } from '../until.js';

const READY_WITHIN_MS = 20_000;

export class FaultTarget {
  isOver = false;
  private minority: readonly number[] | undefined;

  constructor(readonly cluster: ChaosCluster) {}

  get hosts(): readonly number[] {
    return this.cluster.hosts;
  }

  /** All hosts that one phase gets from here are together a minority. */
  pickOfMinority(random: Random): number {
    this.minority ??= random.shuffle(this.hosts).slice(this.cluster.majority);
    return random.pick(this.minority);
  }

  /** Blocks all packets between these groups. */
  cut(...groups: readonly (readonly number[])[]): () => void {
    return this.cluster.addFault({ cut: between(...groups), lossy: [] });
  }

  addFault(state: LinkState): () => void {
    return this.cluster.addFault(state);
  }

  /** The host that most nodes consider the leader. */
  async leader(): Promise<number | undefined> {
    const seen = await Promise.all(this.cluster.running().map(snapshotOf));
    const led = seen.flatMap((one) => (one === undefined || one.leader === '' ? [] : [one.leader]));
    const votes = new Map<string, number>();
    for (const name of led) votes.set(name, (votes.get(name) ?? 0) + 1);
    const [first] = [...votes].sort(([, one], [, other]) => other - one);
    return this.cluster.running().find(({ name }) => name === first?.[0])?.host;
  }

  /** A rolling restart waits for this before it continues. False after a timeout. */
  async ready(node: NodeProcess): Promise<boolean> {
    const done = await within(READY_WITHIN_MS, async () => {
      if (this.isOver || node.isEnding) return true;
      const seen = await snapshotOf(node);
      return seen !== undefined && seen.isReady && seen.inSync === seen.replicas;
    });
    return done === true;
  }
}
