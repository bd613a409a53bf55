/** Decodes bus messages. Decoded messages always match their type, whatever bytes the peer sent (W5). */
import {
  BUS_BASE_PROTOCOL,
  FAILURES,
  ROUTE_KEY_BYTES_MAX,
  ROUTES,
  TOPIC_BYTES_MAX,
  TRACEPARENT_BYTES_MAX,
  TYPES,
  type BusMessage,
  type Failure,
  type RequestRoute,
} from './bus-format.js';
import { CHANNELS } from './channels.js';
import { VERSIONS } from './versions.js';
import { ByteReader } from './byte-reader.js';
import { REASON_BYTES_MAX } from './limits.js';
import { isValue } from './value-check.js';
import { VALUE_BYTES_CAP } from './value-format.js';

/**
 * Calls `hear` for each message of a frame as it is decoded. Returns false at the first invalid message; the
 * ones before it were already delivered.
 */
export function readBusFrame(frame: Uint8Array, receive: (message: BusMessage) => void): boolean {
  const protocol = protocolOf(frame);
  if (protocol < VERSIONS.min || protocol > VERSIONS.max) return false;
  const reader = new BusReader(frame, protocol);
  reader.byte();
  while (!reader.isComplete) {
    const message = reader.message();
    if (message === undefined || reader.isFailed) return false;
    receive(message);
  }
  return true;
}

/** Reads a frame that this node has written, up to the first message that passes the test. */
export function hasBusMessage(frame: Uint8Array, test: (message: BusMessage) => boolean): boolean {
  const reader = new BusReader(frame, protocolOf(frame));
  reader.byte();
  while (!reader.isComplete) {
    const message = reader.message();
    if (message === undefined || reader.isFailed) return false;
    if (test(message)) return true;
  }
  return false;
}

function protocolOf(frame: Uint8Array): number {
  return BUS_BASE_PROTOCOL + (frame[0] ?? 0) - CHANNELS.bus;
}

class BusReader extends ByteReader {
  message(): BusMessage | undefined {
    const type = TYPES[this.byte()];
    switch (type) {
      case 'message':
        return {
          type,
          topic: this.utf8(TOPIC_BYTES_MAX),
          traceparent: this.traceparent(),
          body: this.body(),
        };
      case 'request':
        return {
          type,
          id: this.uint(),
          topic: this.utf8(TOPIC_BYTES_MAX),
          route: this.route(),
          traceparent: this.traceparent(),
          body: this.body(),
        };
      case 'answer':
        return { type, id: this.uint(), body: this.body() };
      case 'failure':
        return { type, id: this.uint(), failure: this.failure() };
      case 'abort':
        return { type, id: this.uint() };
      case 'missed':
        return { type, topic: this.utf8(TOPIC_BYTES_MAX), count: this.uint() };
      case undefined:
        return undefined;
    }
  }

  private body(): string {
    const text = this.latin1(this.uint(VALUE_BYTES_CAP));
    if (!this.isFailed && !isValue(text)) this.fail();
    return text;
  }

  private route(): RequestRoute {
    const by = ROUTES[this.byte()];
    if (by === undefined) this.fail();
    return by === 'key' ? { by, key: this.utf8(ROUTE_KEY_BYTES_MAX) } : { by: by ?? 'name' };
  }

  private traceparent(): string {
    return this.flag() ? this.text(TRACEPARENT_BYTES_MAX) : '';
  }

  private failure(): Failure {
    const code = FAILURES[this.byte()];
    if (code === undefined) this.fail();
    return {
      code: code ?? FAILURES[0],
      reason: this.text(REASON_BYTES_MAX),
      detail: this.flag() ? this.text(REASON_BYTES_MAX) : '',
    };
  }
}
