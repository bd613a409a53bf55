/**
 * Ephemeral entries of one incarnation of this node (T1): drives the state machine with events of the control
 * plane and messages of peers.
 */
import type {
  EphemeralChange,
  EphemeralEffect,
  EphemeralInput,
  EphemeralMessage,
  NodeEvent,
} from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { decodeEphemeral, encodeEphemeral } from '../../codecs/ephemeral-codec.js';
import { LinkedMachine } from '../linked-machine.js';
import type { Driven } from '../../support/machine-driver.js';
import type { Links } from '../links.js';

export type DrivenEphemeral = Driven<EphemeralInput, EphemeralEffect>;

type EphemeralNews = Exclude<EphemeralEffect, { readonly type: 'send' }>;

const CODEC = { encode: encodeEphemeral, decode: decodeEphemeral };

export interface EphemeralDriverOwner {
  /** Called in order. */
  changed(change: EphemeralChange): void;
  /** The machine broke an invariant. It is not stepped again. */
  failed(error: Error): void;
}

export class EphemeralDriver extends LinkedMachine<EphemeralMessage, EphemeralInput, EphemeralNews> {
  /** `links` must not be started yet. */
  constructor(machine: DrivenEphemeral, links: Links, owner: EphemeralDriverOwner, runtime: Runtime) {
    super(
      machine,
      { links, channel: 'ephemeral', codec: CODEC, runtime },
      { carryOut: ({ change }) => owner.changed(change), failed: (error) => owner.failed(error) },
    );
  }

  /** Takes the events of the control plane, in order. */
  event(event: NodeEvent): void {
    if (event.type === 'nodeUp') this.feed({ type: 'peerUp', node: event.node });
    else if (event.type === 'nodeDown') this.feed({ type: 'peerDown', node: event.node });
    else if (event.type === 'nodeChanged') {
      const { node, seen } = event.member;
      this.feed({ type: 'peerSeen', incarnation: node.incarnation, seen });
    }
  }
}
