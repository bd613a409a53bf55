/**
 * Tells the receiver of a message which other nodes get it (L14). A frame carries a mark before its messages, and a further one wherever
 * a message does not continue the one before. The library's own messages have no audience, and neither have those of a node of 0.9.0.
 */
import { encodeValue, joinParts } from '../../codecs/value-encoder.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { BusMessageOf } from '../../codecs/bus-format.js';
import { AUDIENCE_TOPIC } from './own-topics.js';

/** `others` leaves out the sender. `serial` counts the messages that the sender has published, and is 0 for one to a single node. */
export interface Audience {
  readonly to: (typeof RECEIVERS)[number];
  readonly serial: number;
}

export type AddressedMessage = BusMessageOf<'message'> & { readonly audience?: Audience | undefined };

/** Their order is the wire format. */
const RECEIVERS = ['one', 'all', 'others'] as const;
const MARK_BYTES_MAX = 256;

export const ONE_NODE: Audience = { to: 'one', serial: 0 };
const ONE_NODE_MARK = encodeMark(ONE_NODE);

/** The audience of the next message of one frame. Its writer and its reader each keep one. */
export class FrameAudience {
  private to: Audience['to'] | undefined;
  private serial = 0;

  /** Returns the mark that a message with this audience needs before it, if any. */
  writeMark(audience: Audience): BusMessageOf<'message'> | undefined {
    if (audience.to === this.to && audience.serial === this.serial) return undefined;
    this.to = audience.to;
    this.serial = audience.serial;
    return audience === ONE_NODE ? ONE_NODE_MARK : encodeMark(audience);
  }

  /** Later versions may append further fields. */
  readMark({ body }: BusMessageOf<'message'>): void {
    const mark = new StoreValue(joinParts(body)).copy();
    const [index, serial] = Array.isArray(mark) ? (mark as unknown[]) : [];
    const isValid = typeof index === 'number' && typeof serial === 'number';
    this.to = isValid ? RECEIVERS[index] : undefined;
    this.serial = isValid ? serial : 0;
  }

  /** Returns the audience of the next message, and moves past it. */
  advance(): Audience | undefined {
    const { to } = this;
    return to === 'one' ? ONE_NODE : to && { to, serial: this.serial++ };
  }

  reset(): void {
    this.to = undefined;
  }
}

function encodeMark({ to, serial }: Audience): BusMessageOf<'message'> {
  const body = encodeValue([RECEIVERS.indexOf(to), serial], MARK_BYTES_MAX);
  return { type: 'message', topic: AUDIENCE_TOPIC, traceparent: '', body };
}
