/** Encodes bus messages. A value that does not fit its field is a bug of this node, and throws. */
import { VERSIONS } from './versions.js';
import { ByteWriter } from './byte-writer.js';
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
import { REASON_BYTES_MAX } from './limits.js';
import { printable } from '../support/printable.js';
import type { EncodedParts } from './value-encoder.js';

/** Collects messages into one frame. */
export class BusFrameWriter {
  private readonly writer = new ByteWriter();
  private isStarted = false;

  /** @param protocol the version that all receivers speak; asked once for each frame */
  constructor(private readonly protocol: () => number = () => VERSIONS.max) {}

  /** Bytes written so far; 0 when there is no message. */
  get bytes(): number {
    return this.isStarted ? this.writer.written : 0;
  }

  /** Throws for a message that does not fit. The other messages of the frame are not affected. */
  add(message: BusMessage): void {
    const { writer } = this;
    const { bytes } = this;
    if (!this.isStarted) {
      const protocol = this.protocol();
      writer.start(protocol).byte(CHANNELS.bus + protocol - BUS_BASE_PROTOCOL);
    }
    try {
      this.write(message);
    } catch (error) {
      writer.rewind(bytes);
      throw error;
    }
    this.isStarted = true;
  }

  /** Returns all messages since the last call, as one frame. */
  take(): Uint8Array {
    this.isStarted = false;
    return this.writer.finish();
  }

  private write(message: BusMessage): void {
    const { writer } = this;
    writer.byte(TYPES.indexOf(message.type));
    switch (message.type) {
      case 'message':
        writer.utf8(message.topic, TOPIC_BYTES_MAX);
        this.traceparent(message.traceparent);
        return this.body(message.body);
      case 'request':
        writer.uint(message.id);
        writer.utf8(message.topic, TOPIC_BYTES_MAX);
        this.route(message.route);
        this.traceparent(message.traceparent);
        return this.body(message.body);
      case 'answer':
        writer.uint(message.id);
        return this.body(message.body);
      case 'failure':
        writer.uint(message.id);
        return this.failure(message.failure);
      case 'abort':
        return writer.uint(message.id);
      case 'missed':
        writer.utf8(message.topic, TOPIC_BYTES_MAX);
        return writer.uint(message.count);
    }
  }

  private body(body: EncodedParts): void {
    if (typeof body === 'string') {
      this.writer.uint(body.length);
      return this.writer.latin1(body);
    }
    this.writer.uint(body.reduce((length, part) => length + part.length, 0));
    for (const part of body) this.writer.latin1(part);
  }

  private route(route: RequestRoute): void {
    this.writer.byte(ROUTES.indexOf(route.by));
    if (route.by === 'key') this.writer.utf8(route.key, ROUTE_KEY_BYTES_MAX);
  }

  private traceparent(text: string): void {
    this.writer.flag(text !== '');
    if (text !== '') this.writer.text(text, TRACEPARENT_BYTES_MAX);
  }

  private failure({ code, reason, detail }: Failure): void {
    this.writer.byte(FAILURES.indexOf(code));
    this.writer.text(printable(reason, REASON_BYTES_MAX), REASON_BYTES_MAX);
    this.writer.flag(detail !== '');
    if (detail !== '') this.writer.text(printable(detail, REASON_BYTES_MAX), REASON_BYTES_MAX);
  }
}
