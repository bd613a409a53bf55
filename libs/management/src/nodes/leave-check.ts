/**
 * Lets a node judge its own leave. It first notes its intent, and then asks all others for theirs. Of two nodes that are told to leave at the
 * same time, at least one therefore counts the other.
 */
import { Inject, Injectable } from '@nestjs/common';
import { Cluster, ClusterError } from '@nest-cluster/core';
import { RUNTIME, settlesWithin, type Runtime } from '@nest-cluster/core/internal';
import { conditionFailed } from '../http/problem.js';
import { NodeRpc } from '../peers/node-rpc.js';
import { describeHarm } from './leave-harm.js';

/** For all attempts together, also through relays. Shorter than the time for which another node waits for this one to accept a command, in milliseconds. */
const ANSWER_MS = 1_000;
/** The errors of a live node without this module, or with an earlier release of it. */
const ANSWERED = ['CLUSTER_NO_HANDLER', 'CLUSTER_HANDLER_FAILED'];

@Injectable()
export class LeaveCheck {
  private intents = 0;

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    rpc.on('leaving', () => this.intents > 0 || !cluster.isMember);
  }

  /** Others count this node as leaving until the result is called. */
  noteIntent(): () => void {
    this.intents++;
    return () => void this.intents--;
  }

  async assertHarmless(mode: 'leave' | 'halt'): Promise<void> {
    const { cluster } = this;
    const peers = cluster.nodes.filter(({ self, up, role }) => !self && up && role === 'member');
    const going = await Promise.all(peers.map(async ({ name }) => (await this.isGoing(name)) && name));
    const { engine, quorum, size, voters } = cluster;
    const leaving = cluster.internals.listLeaving();
    const nodes = cluster.nodes.map((node) => ({
      ...node,
      leaving: going.includes(node.name) || leaving.has(node.incarnation),
    }));
    const harm = describeHarm({ engine, quorum, size, voters, nodes }, cluster.self.name, mode);
    if (harm !== undefined) throw conditionFailed(harm);
  }

  /** A node that does not answer may have crashed a moment ago. */
  private async isGoing(name: string): Promise<boolean> {
    const answer = this.rpc
      .ask(name, 'leaving')
      .then(Boolean, (error: unknown) => !(error instanceof ClusterError && ANSWERED.includes(error.code)));
    return (await settlesWithin(ANSWER_MS, answer, this.runtime)) ? answer : true;
  }
}
