/** One application under the work of a client. Each step ends when the cluster is whole again, and the ledger is checked. */
import { Client } from './client.js';
import { waitFor } from './wait.js';
import type { NodeState, Witness } from './witness/witness.js';

export const RELEASES = ['first', 'second', 'bad'] as const;
export type Release = (typeof RELEASES)[number];

interface Allowances {
  /** All nodes stop at once, so runs may repeat, and a cluster without disks loses its data. */
  readonly stopsAll?: boolean;
  /** Default true. */
  readonly mayFail?: boolean;
}

export class Trial {
  /** What must run at the end of each step. */
  readonly expected: { nodes: number; release: Release };
  private client: Client | undefined;

  constructor(
    private readonly name: string,
    readonly witness: Witness,
    private readonly setup: { readonly url: string; readonly nodes: number; readonly keepsData: boolean },
  ) {
    this.expected = { nodes: setup.nodes, release: 'first' };
  }

  /** The client begins after the first step. */
  async takeStep(step: string, act: () => Promise<unknown>, allowed: Allowances = {}): Promise<void> {
    const began = Date.now();
    try {
      if (allowed.stopsAll) this.client?.allowRepeats(this.witness.listNodes());
      await act();
      await this.waitForCluster();
      this.client ??= new Client(this.witness, this.setup.url);
      if (allowed.stopsAll && !this.setup.keepsData) this.client.allowLoss();
      const result = await this.client.checkLedger(allowed.mayFail ?? true);
      console.log(`  ${this.name}, ${step}: ${Math.round((Date.now() - began) / 1_000)} s, ${result}`);
    } catch (error) {
      throw new Error(`${step}: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
    }
  }

  /** Resolves with the leader. */
  waitForCluster(): Promise<NodeState> {
    const { nodes: count, release } = this.expected;
    let nodes: NodeState[] = [];
    const isWhole = (node: NodeState): boolean =>
      node.isGreen && node.nodes === count && node.release === release;
    return waitFor(
      () => `${count} nodes of the ${release} release are green, but these run: ${JSON.stringify(nodes)}`,
      () => {
        nodes = this.witness.listNodes();
        return nodes.length === count && nodes.every(isWhole) && nodes.find(({ lead }) => lead !== undefined);
      },
    );
  }

  async waitForBadRelease(): Promise<void> {
    await waitFor('the bad release fails', () => this.witness.notes.some(({ type }) => type === 'failing'));
  }

  /** Ends the leader's process by SIGKILL, and waits for another leader. */
  async killLeader(): Promise<void> {
    const leader = await this.waitForCluster();
    this.allowRepeats([leader]);
    await this.witness.sendRequest('POST', `http://${leader.address}:3000/ledger/kill`);
    await this.waitForSuccessor(leader);
  }

  /** Call this before these nodes are killed. */
  allowRepeats(nodes: readonly NodeState[]): void {
    this.client?.allowRepeats(nodes);
  }

  async waitForAcceptance(): Promise<void> {
    await this.client?.waitForAcceptance();
  }

  /** Checks the nodes that run while others are missing. */
  async checkWork(): Promise<void> {
    await this.client?.checkWork();
  }

  async waitForSuccessor(leader: NodeState): Promise<void> {
    await waitFor('another process leads', () =>
      this.witness.listNodes().some(({ process, lead }) => lead !== undefined && process !== leader.process),
    );
  }

  /** Adds a process, and removes it while it loads. `remove` resolves when it has gone, at the latest after its grace period. */
  async removeWhileLoading(
    add: () => Promise<unknown>,
    remove: () => Promise<unknown>,
    limitMs: number,
  ): Promise<void> {
    const { witness } = this;
    const known = witness.notes.length;
    const findLast = () => witness.notes.slice(known).findLast(({ type }) => type === 'loading');
    witness.holdLoading(true);
    await add();
    await waitFor('a new process loads', findLast);
    const from = findLast()?.at ?? NaN;
    await remove();
    witness.holdLoading(false);
    const ms = (findLast()?.at ?? NaN) - from;
    if (!(ms < limitMs))
      throw new Error(`the process missed SIGTERM, and ran for ${Math.round(ms / 1_000)} s more`);
  }

  stop(): void {
    this.client?.stop();
    this.witness.stop();
  }
}
