/**
 * Names each member that the others keep up, but that this node does not reach itself (N7). Membership relays its probes, so such a
 * node counts all members, while its calls to that member fail.
 */
import { Inject, Injectable } from '@nestjs/common';
import { isUp, type Incarnation, type NodeInfo } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../support/runtime.js';
import { RUNTIME } from '../node/tokens.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { MeshNode } from './mesh-node.js';

const CODE = 'CLUSTER_PEER_UNREACHABLE';
/** Longer than a new member needs for its links, and than a crashed one stays free of suspicion. */
const UNSEEN_SECONDS = 30;

@Injectable()
export class UnreachablePeers {
  /** The members that are up and not seen, each with the function that cancels its countdown. */
  private readonly unseen = new Map<Incarnation, Cancel>();

  constructor(
    @Inject(MeshNode) private readonly node: MeshNode,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    const review = (): void => this.reviewMembers();
    node.register('unreachable peers', { viewed: review, left: review, closed: review });
  }

  private reviewMembers(): void {
    const members = this.node.running?.plane.view().members.filter(isUp) ?? [];
    for (const [incarnation, cancel] of this.unseen) {
      const member = members.find(({ node }) => node.incarnation === incarnation);
      if (member?.seen === false) continue;
      cancel();
      this.unseen.delete(incarnation);
      this.warnings.clear(CODE, incarnation, member && `this node reaches ${member.node.name} again`);
    }
    for (const { node, seen } of members)
      if (!seen && !this.unseen.has(node.incarnation)) this.countDown(node, UNSEEN_SECONDS);
  }

  /** Counts single seconds, because after a blocked event loop one long timer would fire before the current view has arrived. */
  private countDown(peer: NodeInfo, seconds: number): void {
    const next = (): void => {
      const left = this.isSuspect(peer) ? seconds : seconds - 1;
      if (left > 0) this.countDown(peer, left);
      else this.warnOf(peer);
    };
    this.unseen.set(peer.incarnation, this.runtime.background(1_000, next));
  }

  /** Nobody may reach a suspect, and `membership.suspicionMs` can keep a lost machine up for longer than the countdown. */
  private isSuspect({ incarnation }: NodeInfo): boolean {
    const members = this.node.running?.plane.view().members ?? [];
    return members.some(({ node, status }) => node.incarnation === incarnation && status === 'suspect');
  }

  private warnOf({ name, address, incarnation }: NodeInfo): void {
    this.warnings.raise(
      CODE,
      `this node has not reached ${name} at ${address} for ${UNSEEN_SECONDS} s, although other nodes report it as up. Messages and ` +
        'requests between the two may fail. While one of them leads, conditional writes, locks, schedules and jobs may fail on the ' +
        'other. Repair the network between them, see docs/runbooks/partition.md',
      { about: incarnation },
    );
  }
}
