/** Runs the packets of one incarnation on the engine. To the bus, they look like a link with each node that is up. */
import {
  ALL_NODES,
  type EnginePackets,
  type AddressedPacket,
  type EnginePacketsConfig,
  type EnginePacketsEffect,
  type EnginePacketsInput,
  type Incarnation,
  type NodeEvent,
  type NodeInfo,
  type PacketChannel,
  type QueueWish,
} from '@nest-cluster/protocol';
import { hasBusMessage } from '../../codecs/bus-reader.js';
import { VERSIONS } from '../../codecs/versions.js';
import type { BusMessage } from '../../codecs/bus-format.js';
import { isHousekeeping } from '../../channels/bus/own-topics.js';
import type { Channel, ChannelListener } from '../../channels/links.js';
import { MachineDriver } from '../../support/machine-driver.js';
import type { EngineAccess } from './engine-access.js';
import { decodePacket, decodeWake, encodePacket, encodeWake, PACKET_HEADER_MAX } from './format.js';

/** Longest wait until a subscription begins, in milliseconds. */
const SUBSCRIBE_MS = 10_000;

const DEAF =
  'a message that it sent to itself has not arrived. A connection pooler or a proxy may drop notifications; see docs/deploy/one-url.md';

export interface PacketsOwner {
  woken(key: string, from: Incarnation, wish: QueueWish | undefined): void;
  parted(node: Incarnation): void;
  missed(from: NodeInfo, count: number): void;
  changed(): void;
  alerted(): void;
}

export class PacketLinks {
  readonly machine: EnginePackets;
  readonly driver: MachineDriver<EnginePacketsInput, EnginePacketsEffect>;
  readonly traffic = { bytesIn: 0, bytesOut: 0 };
  private readonly self: Incarnation;
  private readonly peers = new Map<Incarnation, NodeInfo>();
  private listener: ChannelListener | undefined;
  /** The bus passes a frame once for each receiver. A frame for several is published once, to all (G4). */
  private gathered: { readonly frame: Uint8Array; readonly to: [Incarnation, ...Incarnation[]] } | undefined;
  private readonly sentToAll = new WeakSet<Uint8Array>();
  private giveUp: ((error: Error) => void) | undefined;

  constructor(
    config: Omit<EnginePacketsConfig, 'bodyMax'>,
    private readonly access: EngineAccess,
    private readonly owner: PacketsOwner,
  ) {
    this.self = config.self;
    this.machine = new access.machines.EnginePackets({
      ...config,
      bodyMax: access.connection.pubSub.textMax - PACKET_HEADER_MAX,
    });
    this.driver = new MachineDriver<EnginePacketsInput, EnginePacketsEffect>(
      this.machine,
      { carryOut: (effect) => this.carryOut(effect), failed: access.failed },
      access.runtime,
    );
  }

  channel(_name: string, listener: ChannelListener): Channel {
    this.listener = listener;
    return {
      send: (to, frame) => this.gatherFrame(to, frame),
      backlog: () => this.machine.backlog + (this.gathered?.frame.length ?? 0),
      protocol: (peer) => Math.min(VERSIONS.max, this.peers.get(peer)?.protocol ?? VERSIONS.max),
    };
  }

  start(): void {
    void this.access.keepRunning(
      'receive messages',
      (signal) => this.subscribe(signal),
      () => this.driver.feed({ type: 'unsubscribed' }),
    );
  }

  event(event: NodeEvent): void {
    if (event.type !== 'nodeUp' && event.type !== 'nodeDown') return;
    const node = event.node.incarnation;
    this.sendGathered();
    this.driver.feed({ type: event.type === 'nodeUp' ? 'up' : 'down', node });
    if (event.type === 'nodeUp') {
      this.peers.set(node, event.node);
      this.listener?.opened(event.node);
    } else if (this.peers.delete(node)) this.listener?.closed(node);
  }

  wakeNode(node: Incarnation, key: string, wish: QueueWish | undefined): void {
    this.driver.feed({ type: 'wake', node, body: encodeWake(key, wish) });
  }

  private gatherFrame(to: Incarnation, frame: Uint8Array): void {
    if (this.gathered?.frame === frame) {
      this.gathered.to.push(to);
      this.sentToAll.add(frame);
    }
    if (this.sentToAll.has(frame)) return;
    if (this.gathered === undefined) this.access.runtime.turnEnd(() => this.sendGathered());
    else this.sendGathered();
    this.gathered = { frame, to: [to] };
  }

  private sendGathered(): void {
    if (this.gathered === undefined) return;
    const { to, frame } = this.gathered;
    this.gathered = undefined;
    this.driver.feed({
      type: 'send',
      channel: to.length > 1 ? ALL_NODES : to[0],
      addressees: hasBusMessage(frame, isNews) ? to : [],
      frame: Buffer.from(frame.buffer, frame.byteOffset, frame.length).toString('base64'),
    });
  }

  private async subscribe(signal: AbortSignal): Promise<void> {
    const { connection, runtime } = this.access;
    const channels: readonly PacketChannel[] = [ALL_NODES, this.self];
    const givenUp = new Promise<never>((_, reject) => (this.giveUp = reject));
    const cancel = runtime.background(SUBSCRIBE_MS, () =>
      this.giveUp?.(new Error(`its subscription has not begun within ${SUBSCRIBE_MS} ms`)),
    );
    let awaited = channels.length;
    const began = (): void => {
      if (--awaited > 0 || signal.aborted) return;
      cancel();
      this.driver.feed({ type: 'subscribed' });
    };
    const listening = channels.map(async (channel) =>
      connection.pubSub.listen(channel, (text) => this.hearText(channel, text), signal, began),
    );
    await Promise.race([givenUp, ...listening]).finally(cancel);
  }

  private hearText(channel: PacketChannel, text: string): void {
    // On the channel of this node, another one has only asked whether it still listens.
    if (text === '') return channel === ALL_NODES ? this.owner.alerted() : undefined;
    this.traffic.bytesIn += text.length;
    const packet = this.access.decodeOrReport(decodePacket, text);
    if (packet !== undefined) this.driver.feed({ type: 'heard', channel, packet });
  }

  private carryOut(effect: EnginePacketsEffect): void {
    const { listener, owner, access } = this;
    switch (effect.type) {
      case 'publish':
        return void this.publishPackets(effect.packets);
      case 'frame':
        if (this.peers.has(effect.from) && !listener?.frame(effect.from, Buffer.from(effect.frame, 'base64')))
          access.reportFailure(
            'read some data',
            `a message of ${this.peers.get(effect.from)?.name} is invalid`,
          );
        return;
      case 'broken': {
        const peer = this.peers.get(effect.node);
        if (peer === undefined) return;
        listener?.closed(effect.node);
        listener?.opened(peer);
        if (effect.missed > 0) owner.missed(peer, effect.missed);
        return;
      }
      case 'drained':
        for (const node of this.peers.keys()) listener?.drained(node);
        return;
      case 'woken': {
        const { key, wish } = decodeWake(effect.body);
        return owner.woken(key, effect.from, wish);
      }
      case 'parted':
        return owner.parted(effect.node);
      case 'deaf':
        return this.giveUp?.(new Error(DEAF));
      case 'status':
        if (this.machine.isHearing) access.reportSuccess('receive messages');
        return owner.changed();
    }
  }

  private async publishPackets(packets: readonly AddressedPacket[]): Promise<void> {
    const { access } = this;
    const texts = packets.map(({ channel, packet }) => ({ channel, text: encodePacket(packet) }));
    for (const { text } of texts) this.traffic.bytesOut += text.length;
    const isDone = await access.complete('send messages', (signal) =>
      access.connection.pubSub.publish(texts, signal),
    );
    this.driver.feed({ type: 'published', isDone });
  }
}

/** The application need not hear of a lost request or answer, or of the library's own messages. */
function isNews(message: BusMessage): boolean {
  return (message.type === 'message' || message.type === 'missed') && !isHousekeeping(message.topic);
}
