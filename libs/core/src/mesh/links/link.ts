/**
 * One authenticated connection that carries frames: first the handshake's, then the peer's. All frames sent
 * during one callback of the event loop leave in one write. Owns its socket, and reports its close once.
 */
import type { Socket } from 'node:net';
import { DRAINED_BYTES, type RejectReason } from '../../backend/transport.js';
import { FrameReader, FrameWriter } from './framing.js';
import { CLOSE_TIMEOUT_MS, HANDSHAKE_FRAME_BYTES_MAX } from '../../codecs/limits.js';

export interface LinkOptions {
  readonly frameBytesMax: number;
  readonly backlogBytesMax: number;
}

export interface LinkHandler {
  frame(frame: Buffer): void;
  /** The link is closed. `fault` is set when the peer violated the protocol. */
  closed(fault: LinkFault | undefined, error: Error | undefined): void;
  drained?(): void;
}

export interface LinkFault {
  readonly reason: RejectReason;
  readonly detail: string;
}

/** Traffic of all links of a transport, including closed ones. */
export interface ByteTotals {
  bytesIn: number;
  bytesOut: number;
}

export class Link {
  bytesIn = 0;
  bytesOut = 0;
  /** Remote address, for logs. */
  readonly remote: string;
  private readonly reader = new FrameReader(HANDSHAKE_FRAME_BYTES_MAX, (frame) => this.handler?.frame(frame));
  private readonly writer = new FrameWriter();
  private handler: LinkHandler | undefined;
  private fault: LinkFault | undefined;
  private error: Error | undefined;
  private isFlushing = false;
  /** The backlog has reached `DRAINED_BYTES` since the last `drained`. */
  private isBackedUp = false;
  private closeTimer: NodeJS.Timeout | undefined;
  private isOpen = false;
  private ended = false;

  /** @param tcp the connection that carries `socket`; TLS sockets cannot be reset */
  constructor(
    private readonly socket: Socket,
    private readonly options: LinkOptions,
    private readonly totals: ByteTotals,
    private readonly tcp?: Socket,
  ) {
    this.remote = `${socket.remoteAddress ?? 'unknown'}:${socket.remotePort ?? 0}`;
    socket.on('data', (chunk: Buffer) => this.receive(chunk));
    socket.on('end', () => this.onEnd());
    socket.on('error', (error) => this.onError(error));
    socket.on('close', () => this.onClose());
  }

  /** No further frame is sent: this side ended the link, or it is closed. */
  get isEnding(): boolean {
    return this.ended;
  }

  /** Bytes that were sent but not yet taken by the kernel. */
  get backlog(): number {
    return this.writer.bytes + this.socket.writableLength;
  }

  /** Sets the receiver of frames and of the close. */
  serve(handler: LinkHandler): void {
    this.handler = handler;
  }

  /** The handshake is complete: accept frames up to the limit of the plane. */
  open(): void {
    this.isOpen = true;
    this.reader.bytesMax = this.options.frameBytesMax;
  }

  send(frame: Uint8Array): void {
    if (this.ended) return;
    const { backlogBytesMax } = this.options;
    if (this.backlog + frame.length > backlogBytesMax) {
      this.fail(
        'backlogFull',
        `${this.remote} reads too slowly: ${this.backlog} bytes are queued, the limit is ${backlogBytesMax}`,
      );
      return;
    }
    this.writer.append(frame);
    this.isBackedUp ||= this.backlog >= DRAINED_BYTES;
    if (this.isFlushing) return;
    this.isFlushing = true;
    process.nextTick(this.flush);
  }

  /** Closes after all sent frames are flushed, or after a timeout. */
  end(): void {
    if (this.ended) return;
    this.ended = true;
    while (this.writeNext());
    this.socket.end();
    this.closeTimer = setTimeout(() => this.socket.destroy(), CLOSE_TIMEOUT_MS);
  }

  /** Closes at once, because the peer violated the protocol or a limit. */
  fail(reason: RejectReason, detail: string): void {
    this.fault ??= { reason, detail };
    if (this.isOpen) this.abort();
    else this.destroy();
  }

  /** Closes with a TCP reset. After a normal close, the kernel retransmits unacknowledged frames for minutes. */
  abort(): void {
    // A socket that is shutting down cannot be reset.
    if (!this.ended && this.socket.writable) this.tcp?.resetAndDestroy();
    this.destroy();
  }

  destroy(): void {
    this.ended = true;
    this.reader.stop();
    this.socket.destroy();
  }

  private receive(chunk: Buffer): void {
    this.bytesIn += chunk.length;
    this.totals.bytesIn += chunk.length;
    if (this.reader.push(chunk)) return;
    const { announced, bytesMax } = this.reader;
    if (this.isOpen) this.fail('frameTooLarge', `a frame of ${announced} bytes, the limit is ${bytesMax}`);
    else if (isTlsRecord(announced))
      this.fail('tls', `${this.remote} speaks TLS, and this node has no secret`);
    else this.fail('handshakeInvalid', `${this.remote} is not a cluster node: it sent no handshake`);
  }

  private readonly flush = (): void => {
    this.isFlushing = false;
    if (!this.ended) this.write();
  };

  /** Writes until the socket is full. */
  private write(): void {
    while (this.socket.writableLength < DRAINED_BYTES && this.writeNext());
  }

  /** Returns false when there is nothing to write. */
  private writeNext(): boolean {
    const bytes = this.writer.take();
    if (!bytes) return false;
    this.bytesOut += bytes.length;
    this.totals.bytesOut += bytes.length;
    this.socket.write(bytes, this.isBackedUp ? this.written : undefined);
    return true;
  }

  /**
   * The socket's own `drain` is not reliable here. It is missing if the kernel takes a write at once, and it depends on a
   * buffer size that applications can change.
   */
  private readonly written = (error?: Error | null): void => {
    if (this.ended || error) return;
    this.write();
    if (!this.isBackedUp || this.backlog >= DRAINED_BYTES) return;
    this.isBackedUp = false;
    this.handler?.drained?.();
  };

  /** The peer has half-closed. Flush its queue before closing. */
  private onEnd(): void {
    if (this.backlog === 0) this.socket.destroy();
    else this.end();
  }

  private onError(error: Error): void {
    this.error ??= error;
    this.socket.destroy();
  }

  private onClose(): void {
    this.ended = true;
    this.reader.stop();
    clearTimeout(this.closeTimer);
    this.handler?.closed(this.fault, this.error);
  }
}

/** The first four bytes of a TLS connection: a handshake record of version 3.x, shorter than 16 KiB. */
function isTlsRecord(announced: number): boolean {
  return announced >>> 16 === 0x1603;
}
