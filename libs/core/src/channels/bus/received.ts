/** A message or request for a handler. Body and signal are created on first access. */
import type { NodeInfo } from '@nest-cluster/protocol';
import { StoreValue } from '../../codecs/store-value.js';
import type { RequestRoute } from '../../codecs/bus-format.js';
import type { Audience } from './audience.js';
import { StreamWriter, type Stream, type StreamCaller } from './stream-writer.js';

const UNREAD = Symbol('unread');

export class Received {
  private read: unknown = UNREAD;
  private controller: AbortController | undefined;
  private reason: Error | undefined;
  private writer: StreamWriter | undefined;
  /** Lets the handler take its next message. */
  release: (() => void) | undefined;

  constructor(
    readonly from: NodeInfo,
    readonly topic: string,
    /** Undefined for a message without an answer. */
    readonly request:
      { readonly id: number; readonly route: RequestRoute; readonly caller: () => StreamCaller } | undefined,
    private readonly text: string,
    /** W3C `traceparent` of the sender's span; empty without one. Not checked. */
    readonly traceparent: string,
    /** Undefined for a request, and for a message that does not say it. */
    readonly audience?: Audience,
  ) {}

  get bytes(): number {
    return this.text.length;
  }

  /** The body. Each handler has its own copy. */
  get body(): unknown {
    if (this.read === UNREAD) this.read = new StoreValue(this.text).copy();
    return this.read;
  }

  /** Its answer is a stream that has sent a value. */
  get isStream(): boolean {
    return this.writer?.isEmpty === false;
  }

  get isAborted(): boolean {
    return this.reason !== undefined;
  }

  /** Aborts when the sender no longer waits for the answer. */
  get signal(): AbortSignal {
    this.controller ??= new AbortController();
    if (this.reason !== undefined) this.controller.abort(this.reason);
    return this.controller.signal;
  }

  /** Answers a request with a stream. It may be endless, so the next message does not wait for it. */
  async stream(source: Stream, signal: AbortSignal): Promise<void> {
    if (this.request === undefined) return;
    // The inbox sets `release` when the handler has returned.
    void Promise.resolve().then(() => this.release?.());
    this.writer = new StreamWriter(this.request.caller());
    await this.writer.write(source, signal);
  }

  abort(reason: Error): void {
    this.reason ??= reason;
    this.controller?.abort(this.reason);
  }
}
