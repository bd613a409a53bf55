/**
 * Runs one incarnation of this node (T1): its identity, its state machine and its links.
 */
import {
  isObserver,
  type Address,
  type Incarnation,
  type Message,
  type NodeInput,
  type NodeInfo,
  type NodeEvent,
  type NodeMachine,
  type NodeEffect,
} from '@nest-cluster/protocol';
import type { ClusterView } from '../../backend/control-plane.js';
import { NODE_RUNTIME, type Runtime } from '../../support/runtime.js';
import type { Transport } from '../../backend/transport.js';
import { linkVersion } from '../../codecs/versions.js';
import { RenewalCodec } from '../codecs/renewal-codec.js';
import type { LeaseCell } from './lease-cell.js';
import { Stepper } from '../../support/machine-driver.js';

/** The parts of a node's state machine that the control loop uses. */
export type DrivenMachine = Pick<NodeMachine, 'step' | 'nextDeadline' | 'view'>;

/** Receives the events of the machine, in order. */
export interface NodeEvents {
  happened(event: NodeEvent): void;
}

export interface NodeDriverListener {
  probed(roundTripMs: number): void;
  /** The machine broke an invariant. This incarnation has ended. */
  failed(error: Error): void;
}

/** Drives the control plane of one incarnation of a node. */
export class NodeDriver {
  /** Linked nodes by incarnation. */
  readonly links = new Map<Incarnation, NodeInfo>();
  /** Monotonic time at which the last node that is no observer has failed. */
  memberFailedAt = -Infinity;
  private readonly codecs = new Map<Incarnation, RenewalCodec>();
  private readonly stepper: Stepper<NodeInput, NodeEffect>;

  constructor(
    /** This node. */
    public self: NodeInfo,
    private readonly machine: DrivenMachine,
    private readonly transport: Transport,
    private readonly cell: Pick<LeaseCell, 'set' | 'clear'>,
    private readonly events: NodeEvents,
    private readonly listener: NodeDriverListener,
    private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    const failed = (error: Error): void => {
      this.stop();
      listener.failed(error);
    };
    this.stepper = new Stepper(machine, { carryOut: (effect) => this.carryOut(effect), failed }, runtime);
  }

  /** The cluster as this node sees it now. */
  view(): ClusterView {
    return { self: this.self, ...this.machine.view() };
  }

  /** Last known addresses of the other members. */
  knownAddresses(): Address[] {
    const { members } = this.machine.view();
    return members
      .filter(({ node }) => node.incarnation !== this.self.incarnation)
      .map(({ node }) => node.address);
  }

  /** Reads a frame of this peer. Undefined if it is invalid. */
  decode(from: Incarnation, bytes: Uint8Array): Message | 'outdated' | undefined {
    return this.codecOf(from).decode(bytes);
  }

  /** Changes the advertised address. */
  move(address: Address): void {
    this.self = { ...this.self, address };
    this.transport.updateSelf?.(this.self);
    this.feed({ type: 'moved', address });
  }

  /** Monotonic time by which the machine must be stepped, in milliseconds. */
  nextDeadline(): number {
    return this.stepper.isOver ? Infinity : this.machine.nextDeadline();
  }

  /** Steps the machine and applies its effects. */
  feed(input: NodeInput): void {
    if (input.type === 'linkClosed') this.codecs.delete(input.incarnation);
    this.stepper.feed(input);
  }

  /** Stops the machine and clears the lease (L1). */
  stop(): void {
    this.stepper.end();
    this.cell.clear();
  }

  private codecOf(peer: Incarnation): RenewalCodec {
    const known = this.codecs.get(peer);
    if (known) return known;
    const codec = new RenewalCodec(linkVersion(this.self, this.links.get(peer)));
    if (this.links.has(peer)) this.codecs.set(peer, codec);
    return codec;
  }

  private carryOut(effect: NodeEffect): void {
    switch (effect.type) {
      case 'send':
        this.transport.send(effect.to, this.codecOf(effect.to).encode(effect.message));
        break;
      case 'dial':
        this.transport.dial(effect.address);
        break;
      case 'redial':
        this.transport.markSuspect?.(effect.incarnation);
        this.transport.dial(effect.address);
        break;
      case 'closeLink':
        this.transport.closeLink(effect.incarnation);
        break;
      case 'lease':
        this.cell.set(effect.lease);
        break;
      case 'probed':
        this.listener.probed(effect.roundTripMs);
        break;
      case 'event':
        if (
          effect.event.type === 'nodeDown' &&
          effect.event.reason === 'failed' &&
          !isObserver(effect.event.node)
        )
          this.memberFailedAt = this.runtime.mono();
        this.events.happened(effect.event);
        break;
    }
  }
}
