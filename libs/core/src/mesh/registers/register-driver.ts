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
import type { StoreTime } from '../../backend/store-time.js';
import type { Runtime } from '../../support/runtime.js';
import { decodeRegisters } from '../codecs/register-reader.js';
import { encodeRegisters } from '../codecs/register-writer.js';
import { LinkedMachine } from '../../channels/linked-machine.js';
import type { Links } from '../../channels/links.js';
import type { DiskHandle, DiskWriter } from '../../backend/disk-handle.js';
import { batchesOf, storedIn } from './register-rows.js';
import type { Driven, MachineDriverOwner } from '../../support/machine-driver.js';

export type DrivenRegisters = Driven<RegisterInput, RegisterEffect>;

/** Effects of the registers except messages and commits. */
export type RegisterNews = Exclude<RegisterEffect, { readonly type: 'send' | 'persist' }>;
type Persist = Extract<RegisterEffect, { readonly type: 'persist' }>;

const CODEC = {
  encode: encodeRegisters,
  decode: decodeRegisters,
  isPart: (message: RegisterMessage): boolean =>
    (message.type === 'state' && !message.isLast) || message.type === 'lost',
};

/** Effects of the registers about the voters and the state as a whole. */
export type VoterNews = Exclude<
  RegisterNews,
  {
    readonly type:
      'changed' | 'answered' | 'compared' | 'copied' | 'blocked' | 'resumed' | 'prepare' | 'holders';
  }
>;

export class RegisterDriver extends LinkedMachine<RegisterMessage, RegisterInput, RegisterNews | Persist> {
  private writer: DiskWriter | undefined;
  /** Set until the loaded entries have their ages by this time. */
  private time: StoreTime | undefined;
  private leader: Extract<RegisterInput, { readonly type: 'leader' }> | undefined;
  private voting: Voting | undefined;

  /** `links` must not be started yet. */
  constructor(
    machine: DrivenRegisters,
    links: Links,
    owner: MachineDriverOwner<RegisterNews>,
    runtime: Runtime,
  ) {
    super(
      machine,
      { links, channel: 'registers', codec: CODEC, runtime },
      {
        // The first commit after `rewrite` has the whole state.
        carryOut: (news) =>
          news.type === 'persist' ? this.writer?.commit(batchesOf(news), true) : owner.carryOut(news),
        failed: (error) => owner.failed(error),
      },
    );
  }

  /** Continues with the state on this disk. Call it before any other input. */
  load(disk: DiskHandle, time?: StoreTime): void {
    this.time = time;
    const stored = storedIn(disk.takeRows('voters'), disk.takeRows('registers'));
    this.writer = disk.attach({
      persisted: () => this.feed({ type: 'disk', news: 'persisted' }),
      failed: () => this.feed({ type: 'disk', news: 'failed' }),
      rewrite: () => this.feed({ type: 'disk', news: 'rewrite' }),
      recovered: () => this.feed({ type: 'disk', news: 'recovered' }),
    });
    this.feed({ type: 'load', stored: { ...stored, hasDamagedFiles: disk.hasDamagedFiles === true } });
  }

  /** Reports the leader and its token; undefined when none is known. */
  leads(leader: Incarnation | undefined, token: number): void {
    const input = { type: 'leader', leader, token } as const;
    if (this.time === undefined) return this.feed(input);
    this.leader = input;
    if (leader === undefined) return;
    this.time.whenKnown(() => {
      if (this.time === undefined) return;
      this.time = undefined;
      this.feed({ type: 'timeKnown' });
      this.feed(this.leader ?? input);
    });
  }

  /** Reports the size of a quorum and the number of all voters. */
  counted(needed: number, voters: number, voting?: Voting): void {
    if (voting) this.follow(voting);
    this.feed({ type: 'quorum', needed, voters });
  }

  private follow(voting: Voting): void {
    const { kept, recoveries, awaited, tokenMax } = voting;
    const before = this.voting;
    this.voting = voting;
    if (tokenMax && tokenMax !== before?.tokenMax) this.feed({ type: 'reserve', token: tokenMax });
    if (recoveries > (before?.recoveries ?? 0)) this.feed({ type: 'recovered' });
    if (!awaited !== !before?.awaited) this.feed({ type: 'searching', isSearching: awaited !== undefined });
    if (voting.mayBeCutOff !== before?.mayBeCutOff)
      this.feed({ type: 'cutOff', mayBeCutOff: voting.mayBeCutOff === true });
    if (kept && (kept.token !== before?.kept?.token || kept.list?.version !== before.kept.list?.version))
      this.feed({ type: 'listed', kept });
  }
}
