/**
 * Runs the registers of one incarnation (T1): connects their state machine with the links and with the leader.
 */
import type {
  Incarnation,
  RegisterEffect,
  RegisterInput,
  RegisterMessage,
  Voting,
} from '@nest-cluster/protocol';
import type { Runtime } from '../../ports/runtime.js';
import { decodeRegisters, encodeRegisters } from '../../wire/index.js';
import { LinkedMachine } from '../data-plane/linked-machine.js';
import type { Links } from '../data-plane/links.js';
import type { Driven, MachineDriverOwner } from '../machine-driver.js';

export type DrivenRegisters = Driven<RegisterInput, RegisterEffect>;

/** Effects of the registers except messages. */
export type RegisterNews = Exclude<RegisterEffect, { readonly type: 'send' }>;

const CODEC = {
  encode: encodeRegisters,
  decode: decodeRegisters,
  isPart: (message: RegisterMessage): boolean =>
    (message.type === 'state' && !message.isLast) || message.type === 'lost',
};

/** Effects of the registers about the voters and the state as a whole. */
export type VoterNews = Exclude<
  RegisterNews,
  { readonly type: 'changed' | 'answered' | 'compared' | 'blocked' | 'prepare' }
>;

export class RegisterDriver extends LinkedMachine<RegisterMessage, RegisterInput, RegisterNews> {
  private voting: Voting | undefined;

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
  counted(needed: number, voters: number, voting?: Voting): void {
    if (voting) this.follow(voting);
    this.feed({ type: 'quorum', needed, voters });
  }

  private follow(voting: Voting): void {
    const { kept, recoveries, awaited } = voting;
    const before = this.voting;
    this.voting = voting;
    if (recoveries > (before?.recoveries ?? 0)) this.feed({ type: 'recovered' });
    if (!awaited !== !before?.awaited) this.feed({ type: 'searching', isSearching: awaited !== undefined });
    if (kept && (kept.token !== before?.kept?.token || kept.list?.version !== before.kept.list?.version))
      this.feed({ type: 'listed', kept });
  }
}
