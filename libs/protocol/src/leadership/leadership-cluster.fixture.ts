/** For tests: the leadership machines of several nodes. The test controls their clock and may drop messages. */
import type { Member, NodeEvent } from '../event.js';
import { isHeld, NO_LEASE, type NodeEffect, type NodeInput, type Lease } from '../machine.js';
import type { Message } from '../message.js';
import type { Address, Incarnation, NodeInfo, NodeName, NodeStatus } from '../node.js';
import { LEADERSHIP_DEFAULTS, type LeadershipOptions } from '../options.js';
import { seededRandom } from '../random.js';
import { Leadership, type LeadershipConfig } from './leadership.js';

export interface Envelope {
  readonly from: string;
  readonly to: string;
  readonly message: Message;
}

interface ClusterNode {
  readonly info: NodeInfo;
  readonly machine: Leadership;
  lease: Lease;
  readonly events: NodeEvent[];
  status: NodeStatus;
  /** The nodes that consider it up, although it has ended. */
  readonly rumouredAt: Set<string>;
}

export interface LeadershipClusterOptions {
  readonly size?: number;
  /** The nodes can keep a list of voters. */
  readonly hasList?: true;
  readonly config?: Pick<LeadershipConfig, 'sizeMin' | 'search'>;
  readonly voters?: readonly string[];
  /** Names of the observers (N8). */
  readonly observers?: readonly string[];
  readonly leadership?: Partial<LeadershipOptions>;
  /** All nodes run on one host. By default, each one has its own. */
  readonly isOneHost?: boolean;
}

export class LeadershipCluster {
  readonly nodes = new Map<string, ClusterNode>();
  private readonly inFlight: Envelope[] = [];
  mono = 1_000_000;
  wall = 1_700_000_000_000;
  /** Drops the envelopes for which it returns true. */
  loses: (envelope: Envelope) => boolean = () => false;

  constructor(private readonly options: LeadershipClusterOptions) {}

  get now() {
    return { mono: this.mono, wall: this.wall };
  }

  info(id: string, name = id, priority = 0): NodeInfo {
    return {
      name: name as NodeName,
      incarnation: id as Incarnation,
      address: (this.options.isOneHost ? `host:${name}` : `${name}:1`) as Address,
      dataPort: 0,
      startedAt: this.wall,
      priority,
      ...(this.options.observers?.includes(name) && { role: 'observer' }),
    };
  }

  /** Starts a node. A restart keeps the name and changes the id. */
  join(id: string, name = id, priority = 0): void {
    const info = this.info(id, name, priority);
    const { size, voters, leadership } = this.options;
    const machine = new Leadership(
      {
        self: info,
        options: { ...LEADERSHIP_DEFAULTS, ...leadership },
        random: seededRandom(this.nodes.size + 1),
        members: () => this.membersAt(id),
        ...(size === undefined ? {} : { size }),
        ...(this.options.hasList && { sizeMin: 2 }),
        ...(voters === undefined ? {} : { voters }),
        ...this.options.config,
      },
      this.now,
    );
    this.nodes.set(id, { info, machine, lease: NO_LEASE, events: [], status: 'up', rumouredAt: new Set() });
    this.showMembers();
  }

  /** Ends the node and informs all others. */
  crash(id: string, status: 'down' | 'left' = 'down'): void {
    this.node(id).status = status;
    this.showMembers();
  }

  /** The port of a node that has ended refuses the connections of others, by default of all. */
  refuse(id: string, others: readonly string[] = this.running().map(([other]) => other)): void {
    const { address } = this.node(id).info;
    for (const other of others) this.input(other, { type: 'dialFailed', address, refused: true });
  }

  /** Changes the status of the node as all others see it. */
  mark(id: string, status: NodeStatus): void {
    this.node(id).status = status;
    this.showMembers();
  }

  /** Starts or ends a false claim at one node: that a node is up. No node has contact with it. */
  rumour(id: string, at: string, isRumoured: boolean): void {
    if (isRumoured) this.node(id).rumouredAt.add(at);
    else this.node(id).rumouredAt.delete(at);
    this.showMembers();
  }

  input(id: string, input: NodeInput): void {
    this.carryOut(id, this.node(id).machine.step(input, this.now));
    this.deliver();
  }

  /** Advances the clocks, and steps machines at their deadlines. */
  pass(ms: number): void {
    const end = this.mono + ms;
    for (;;) {
      const next = Math.min(...this.running().map(([, { machine }]) => machine.nextDeadline()));
      if (next > end) break;
      this.turnTo(Math.max(next, this.mono));
      for (const [id, { machine }] of this.running()) {
        if (machine.nextDeadline() <= this.mono) this.input(id, { type: 'tick' });
      }
      this.mono += 0.5;
      this.wall += 0.5;
    }
    this.turnTo(end);
  }

  leaders(): string[] {
    return this.running()
      .filter(([, { lease }]) => isHeld(lease, this.now))
      .map(([id]) => id);
  }

  token(id: string): number {
    return this.node(id).lease.token;
  }

  node(id: string): ClusterNode {
    const node = this.nodes.get(id);
    if (!node) throw new Error(`there is no node ${id}`);
    return node;
  }

  private running(): [string, ClusterNode][] {
    return [...this.nodes].filter(([, { status }]) => status !== 'down' && status !== 'left');
  }

  private turnTo(mono: number): void {
    this.wall += mono - this.mono;
    this.mono = mono;
  }

  private membersAt(viewer: string): Member[] {
    return Array.from(this.nodes.values(), ({ info, status, rumouredAt }) => ({
      node: info,
      status: rumouredAt.has(viewer) ? 'up' : status,
      upSince: info.startedAt,
      seen: !rumouredAt.has(viewer),
    }));
  }

  private showMembers(): void {
    for (const [id, { machine }] of this.running())
      this.carryOut(id, machine.observe(this.membersAt(id), this.now));
    this.deliver();
  }

  private carryOut(from: string, effects: readonly NodeEffect[]): void {
    const sender = this.node(from);
    for (const effect of effects) {
      if (effect.type === 'lease') sender.lease = effect.lease;
      if (effect.type === 'event') sender.events.push(effect.event);
      if (effect.type === 'send') this.inFlight.push({ from, to: effect.to, message: effect.message });
    }
  }

  private deliver(): void {
    for (let envelope = this.inFlight.shift(); envelope; envelope = this.inFlight.shift()) {
      const { from, to, message } = envelope;
      if (!this.running().some(([id]) => id === to) || this.loses(envelope)) continue;
      const input: NodeInput = { type: 'message', from: from as Incarnation, message };
      this.carryOut(to, this.node(to).machine.step(input, this.now));
    }
  }
}
