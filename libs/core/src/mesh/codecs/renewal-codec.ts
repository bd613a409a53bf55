/**
 * Codec for the messages on one link of the control plane. An idle cluster sends little but renewals of the lease, which repeat the
 * list of voters and differ only in their round. Such a repetition and its answer are two numbers: the round that was
 * sent in full, and the number of rounds since.
 *
 * A node uses each round once, so a short frame is read as exactly the message that was sent, or not at all. A renewal is short only if
 * the peer has accepted the one before it.
 */
import type { Message } from '@nest-cluster/protocol';
import { ByteReader } from '../../codecs/byte-reader.js';
import { ByteWriter } from '../../codecs/byte-writer.js';
import { decodeMessage, encodeMessage } from './codec.js';

type Accept = Extract<Message, { readonly type: 'accept' }>;

/** First bytes of short frames, beyond those of messages. */
const [ACCEPT, ACCEPTED] = [0x80, 0x81];

const writer = new ByteWriter();

export class RenewalCodec {
  /** The last requests that were sent and received in full. */
  private sent: Accept | undefined;
  private received: Accept | undefined;
  private acceptedRound = -Infinity;

  constructor(private readonly protocol: number) {}

  encode(message: Message): Uint8Array {
    const { sent, received, protocol } = this;
    if (message.type === 'accept') {
      if (sent && message.round === this.acceptedRound + 1 && repeats(message, sent))
        return this.short(ACCEPT, sent, message.round);
      this.sent = message;
    }
    if (message.type === 'accepted' && message.ballot === received?.ballot && message.round > received.round)
      return this.short(ACCEPTED, received, message.round);
    return encodeMessage(message, protocol);
  }

  /** Undefined when the bytes are not a message. `outdated`: they refer to a request that a later one has replaced. */
  decode(bytes: Uint8Array): Message | 'outdated' | undefined {
    const isShort = bytes[0] === ACCEPT || bytes[0] === ACCEPTED;
    const message = isShort ? this.expand(bytes) : decodeMessage(bytes, this.protocol);
    if (typeof message !== 'object') return message;
    if (message.type === 'accepted') this.acceptedRound = message.round;
    if (message.type === 'accept' && !isShort && message.round > (this.received?.round ?? -1))
      this.received = message;
    return message;
  }

  private short(type: number, full: Accept, round: number): Uint8Array {
    writer.start(this.protocol).byte(type);
    writer.uint(full.round);
    writer.uint(round - full.round);
    return writer.finish();
  }

  private expand(bytes: Uint8Array): Message | 'outdated' | undefined {
    const reader = new ByteReader(bytes, this.protocol);
    const type = reader.byte();
    const fullRound = reader.uint();
    const round = fullRound + reader.uint();
    if (!reader.isComplete || !Number.isSafeInteger(round)) return undefined;
    const full = type === ACCEPT ? this.received : this.sent;
    if (full?.round !== fullRound) return 'outdated';
    return type === ACCEPT ? { ...full, round } : { type: 'accepted', ballot: full.ballot, round };
  }
}

/** The parts of a message never change, so equal references are enough. */
function repeats(next: Accept, full: Accept): boolean {
  const keys = Object.keys(next) as (keyof Accept)[];
  return (
    keys.length === Object.keys(full).length &&
    keys.every((key) => (key === 'round' ? next.round > full.round : next[key] === full[key]))
  );
}
