/** Runs a state machine over its channel: messages go to the links, all other effects to the owner. */
import type { Incarnation } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import type { ChannelName } from '../codecs/channels.js';
import type { Links } from './links.js';
import { MachineChannel, type LinkInput, type MessageCodec } from './machine-channel.js';
import { MachineDriver, type Driven, type MachineDriverOwner } from '../support/machine-driver.js';
import type { Backpressure } from './backpressure.js';

interface Send<Message> {
  readonly type: 'send';
  readonly to: readonly Incarnation[];
  readonly message: Message;
}

export interface LinkedMachineConfig<Message> {
  /** Must not be started yet. */
  readonly links: Links;
  readonly channel: ChannelName;
  readonly codec: MessageCodec<Message>;
  readonly runtime: Runtime;
  /** Notified of the backlog after each message. */
  readonly backpressure?: Backpressure;
}

export class LinkedMachine<Message, Input, News extends { readonly type: string }> {
  private readonly channel: MachineChannel<Message>;
  private readonly driver: MachineDriver<Input | LinkInput<Message>, Send<Message> | News>;

  constructor(
    machine: Driven<Input | LinkInput<Message>, Send<Message> | News>,
    { links, channel: name, codec, runtime, backpressure }: LinkedMachineConfig<Message>,
    owner: MachineDriverOwner<News>,
  ) {
    this.channel = new MachineChannel(
      links,
      name,
      codec,
      (input) => this.driver.feed(input),
      runtime,
      backpressure,
    );
    const carryOut = (effect: Send<Message> | News): void => {
      if (isSend(effect)) this.channel.send(effect.to, effect.message);
      else owner.carryOut(effect);
    };
    this.driver = new MachineDriver(machine, { carryOut, failed: (error) => owner.failed(error) }, runtime);
  }

  /** Steps the machine and applies its effects. */
  feed(input: Input): void {
    this.driver.feed(input);
  }

  /** Stops the machine. */
  end(): void {
    this.driver.end();
    this.channel.end();
  }
}

function isSend<Message, News extends { readonly type: string }>(
  effect: Send<Message> | News,
): effect is Send<Message> {
  return effect.type === 'send';
}
