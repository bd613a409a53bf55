/** What an application can do with the leadership of the cluster, and with the elections by name. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { checkKey } from '../codecs/store-key.js';
import { OWN_LEADERSHIP } from '../node/tokens.js';
import { Leadership } from './leadership.js';
import {
  isElectionName,
  NAME_BYTES_MAX,
  type ElectionStatus,
  type MainLeadership,
} from './main-leadership.js';
import type { NodeLeadership } from './node-leadership.js';

/**
 * The leader, and work that this node does as leader. Inject it anywhere. At most one node leads at a time;
 * `guarantee` says how that is enforced. `isLeader()` compares the lease (`leadership.leaseMs`, 1,500 ms)
 * with the clock and sends nothing. `@LeaderOnly()` and `runAsLeader()` run work on the leader only. On other
 * nodes they fail with `CLUSTER_NOT_LEADER`. `election(name)` has a leader of its own.
 */
@Injectable()
export class ClusterLeadership extends Leadership {
  constructor(@Inject(OWN_LEADERSHIP) private readonly main: MainLeadership) {
    super(main);
  }

  /**
   * The election with this name. From the first call on, this node is a candidate in it. Each election has its own
   * leader, and elections are spread over the nodes. Names have at most 256 bytes, and a node is a candidate in at
   * most 1,000 elections, or 100 with etcd and Kubernetes. Needs the guarantee `quorum` or `engine`: otherwise no node leads, and leader work
   * fails with `CLUSTER_NO_GUARANTEE`. The call enters no election that is open or closed, and none under the pattern of a closed one.
   */
  election(name: string): Leadership {
    const election = this.main.election(name);
    return election.offered instanceof Leadership ? election.offered : new Leadership(election);
  }

  /**
   * Opens the election for the whole cluster, and stores that until `closeElection()`. Each node with a matching pattern in
   * `@OnElectionAcquired()` is a candidate, also after a restart, and the one that leads the fewest goes first. Does nothing if the
   * election is open. Rejects with `CLUSTER_BUSY` beyond the limit of `election()`. In production, it needs an engine, disks or
   * `schedulesInMemory`.
   */
  async openElection(name: string): Promise<void> {
    checkOpenName(name);
    await this.main.openings?.open(name);
  }

  /**
   * Ends an open election on all nodes. Its owner finishes its calls, and then its signal aborts. Resolves when the owner's work has ended,
   * or as soon as the close is stored if that work has called it, or waits for the caller in a close of its own. Does nothing if the election is not open.
   */
  async closeElection(name: string): Promise<void> {
    checkOpenName(name);
    this.checkUndeclared(name, 'close');
    await this.main.openings?.close(name);
  }

  /**
   * Hands an election by name to the node `to`, or else to the candidate that leads the fewest. Its owner first finishes its calls.
   * Resolves when the next term has begun. Rejects with `CLUSTER_NOT_LEADER` if no node leads it or another one than `to` wins, and with `CLUSTER_NODE_UNKNOWN` if
   * there is no such candidate.
   */
  async moveElection(name: string, to?: string): Promise<void> {
    checkKey(name, NAME_BYTES_MAX);
    await this.main.placing?.move(name, to);
  }

  /** The open elections with their owners, sorted by name. Sends no message. */
  listOpenElections(): ElectionStatus[] {
    return this.main.listOpenElections();
  }

  /** Looks at one election without entering it. Returns undefined if `elections()` does not list it, as after its close. */
  peekElection(name: string): ElectionStatus | undefined {
    return this.main.peekElection(name);
  }

  /**
   * Ends this node's candidacy in the election. If it leads, its work is aborted, and another node takes over when that has ended.
   * Resolves then, or at once inside that work. `election(name)` enters it again, with a new object. Rejects with
   * `CLUSTER_OPTIONS_INVALID` if a decorator names the election, or if it is open.
   */
  async leaveElection(name: string): Promise<void> {
    checkKey(name, NAME_BYTES_MAX);
    this.checkUndeclared(name, 'leave');
    if (this.main.entered.get(name)?.openingId !== undefined)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        `this node cannot leave the election ${name}, because it is open for all nodes; call closeElection() or moveElection()`,
      );
    this.main.removeElection(name);
    await this.main.awaitDeparture(name);
  }

  /**
   * All elections by name that have a candidate, sorted by name. If another system holds them, such as
   * Kubernetes, only the open ones and those in which this node is a candidate. Sends no message.
   */
  elections(): ElectionStatus[] {
    return this.main.elections();
  }

  private checkUndeclared(name: string, verb: 'leave' | 'close'): void {
    if (this.main.declared.has(name))
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        `this node cannot ${verb} the election ${name}, because a decorator names it; call stepDown(), or leave its provider out`,
      );
  }
}

/** What stands behind the leadership that the application has. A mock of a test stands for itself, and may lack any member. */
export function unwrapLeadership(offered: Readonly<ClusterLeadership>): MainLeadership;
export function unwrapLeadership(offered: Leadership): NodeLeadership;
export function unwrapLeadership(offered: object): object {
  return (offered instanceof Leadership && offered['own']) || offered;
}

function checkOpenName(name: string): void {
  checkKey(name, NAME_BYTES_MAX);
  if (!isElectionName(name))
    throw new ClusterError(
      'CLUSTER_KEY_INVALID',
      `${name} is a pattern, but the name of one election is needed`,
    );
}
