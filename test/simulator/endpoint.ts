import type { DialFailure } from '@nest-cluster/core';
import type { Address, Incarnation, NodeInfo } from '@nest-cluster/protocol';
import type { Host } from './host.js';

/** One run of a process, as the network sees it. */
export interface Endpoint {
  readonly host: Host;
  readonly info: NodeInfo;
  /** Where it listens. */
  readonly address: Address;
  readonly ended: boolean;
  /** The process is paused, but its kernel runs. */
  readonly halted: boolean;
  opened(peer: NodeInfo): void;
  closed(peer: Incarnation): void;
  dialFailed(address: Address, failure: DialFailure): void;
  frame(from: Incarnation, bytes: Uint8Array): void;
}
