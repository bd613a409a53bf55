/**
 * Runs the registers of one incarnation (T1): connects their state machine with the links and with the leader.
 */
import {
  type Incarnation,
  type RegisterEffect,
  type RegisterInput,
  type RegisterMessage,
} from '@nest-cluster/protocol';
import type { Runtime } from '../../ports/runtime.js';
import { decodeRegisters, encodeRegisters } from '../../wire/index.js';
import { LinkedMachine } from '../data-plane/linked-machine.js';
import type { Links } from '../data-plane/links.js';
import type { Driven, MachineDriverOwner } from '../data-plane/machine-driver.js';

export type DrivenRegisters = Driven<RegisterInput, RegisterEffect>;

/** Effects of the registers except messages. */
export type RegisterNews = Exclude<RegisterEffect, { readonly type: 'send' }>;

const CODEC = {
  encode: encodeRegisters,
  decode: decodeRegisters,
  isPart: (message: RegisterMessage): boolean => message.type === 'state' && !message.isLast,
};

export class RegisterDriver extends LinkedMachine<RegisterMessage, RegisterInput, RegisterNews> {
  /** `links` must not be started yet. */
  constructor(
    machine: DrivenRegisters,
    links: Links,
    owner: MachineDriverOwner<RegisterNews>,
    runtime: Runtime,
  ) {
    super(machine, { links, channel: 'registers', codec: CODEC, runtime }, owner);
  }

  /** Reports the leader and its token; undefined when none is known. */
  leads(leader: Incarnation | undefined, token: number): void {
    this.feed({ type: 'leader', leader, token });
  }

  /** Reports the size of a quorum and the number of all voters. */
  counted(needed: number, voters: number): void {
    this.feed({ type: 'quorum', needed, voters });
  }
}
