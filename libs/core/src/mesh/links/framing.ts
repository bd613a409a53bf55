/**
 * Frames in a byte stream: a big-endian length of four bytes, then the frame. Reading never allocates more
 * than 16 times the received bytes, whatever length is announced (W5). Writing joins the frames of one turn of
 * the event loop, and divides long ones.
 */

const HEADER_BYTES = 4;
const PARTIAL_BYTES = 4 * 1024;
/** TLS delivers 16 KiB at a time. With this factor, most frames fit into their first buffer. */
const GROWTH = 16;
/** A new batch buffer is as large as the last batch, up to this. */
const BATCH_BYTES_KEPT = 64 * 1024;
/** A longer frame is divided into pieces. Encrypting one blocks the event loop for about 0.1 ms. A full batch of the store fits into one. */
export const PIECE_BYTES_MAX = 160 * 1024;
/** Only the start of such a frame is copied, so that it leaves with its header. */
const START_BYTES = 16 * 1024;

export class FrameReader {
  /** Longest accepted frame. A frame callback may change it for later frames. */
  bytesMax: number;
  private headerBytes = 0;
  /** The current frame, when it arrives in several chunks. */
  private partial: Buffer | undefined;
  private partialBytes = 0;
  /** Length of the current frame. */
  private expected = 0;
  private stopped = false;

  /** @param onFrame gets a view into the received chunk; keeping the view keeps the chunk in memory */
  constructor(
    bytesMax: number,
    private readonly onFrame: (frame: Buffer) => void,
  ) {
    this.bytesMax = bytesMax;
  }

  /** The last announced length. */
  get announced(): number {
    return this.expected;
  }

  /** Delivers no further frame, not even one that has already arrived. */
  stop(): void {
    this.stopped = true;
    this.partial = undefined;
  }

  /** Returns false when a frame exceeds the limit. The reader has stopped then. */
  push(chunk: Buffer): boolean {
    let at = 0;
    while (at < chunk.length && !this.stopped) {
      if (!this.partial) {
        at = this.readHeader(chunk, at);
        if (this.headerBytes < HEADER_BYTES) return true;
        this.headerBytes = 0;
        if (this.expected > this.bytesMax) {
          this.stop();
          return false;
        }
        if (chunk.length - at >= this.expected) {
          this.onFrame(chunk.subarray(at, (at += this.expected)));
          continue;
        }
        this.partial = Buffer.allocUnsafe(
          Math.min(this.expected, Math.max(PARTIAL_BYTES, GROWTH * (chunk.length - at))),
        );
        this.partialBytes = 0;
      }
      at += this.fill(this.partial, chunk, at);
    }
    return true;
  }

  private readHeader(chunk: Buffer, at: number): number {
    if (this.headerBytes === 0) this.expected = 0;
    const end = Math.min(chunk.length, at + HEADER_BYTES - this.headerBytes);
    for (let next = at; next < end; next++) this.expected = this.expected * 256 + (chunk[next] as number);
    this.headerBytes += end - at;
    return end;
  }

  /** Copies bytes into the current frame. The buffer grows by a factor, so copying stays linear. */
  private fill(partial: Buffer, chunk: Buffer, at: number): number {
    const taken = Math.min(this.expected - this.partialBytes, chunk.length - at);
    const needed = this.partialBytes + taken;
    let buffer = partial;
    if (needed > partial.length) {
      buffer = Buffer.allocUnsafe(Math.min(this.expected, GROWTH * needed));
      partial.copy(buffer, 0, 0, this.partialBytes);
    }
    chunk.copy(buffer, this.partialBytes, at, at + taken);
    this.partialBytes = needed;
    this.partial = buffer;
    if (needed === this.expected) {
      this.partial = undefined;
      this.onFrame(buffer);
    }
    return taken;
  }
}

export class FrameWriter {
  private batch: Buffer | undefined;
  private length = 0;
  private lastLength = 0;
  /** What leaves before the batch: long frames, and the batches before them. */
  private readonly ahead: Buffer[] = [];
  private aheadBytes = 0;

  /** Bytes waiting to be taken. */
  get bytes(): number {
    return this.aheadBytes + this.length;
  }

  /** The frame must not change afterwards, because a long one is not copied. */
  append(frame: Uint8Array): void {
    const copied = frame.length > PIECE_BYTES_MAX ? START_BYTES : frame.length;
    const batch = this.room(HEADER_BYTES + copied);
    batch.writeUInt32BE(frame.length, this.length);
    batch.set(copied < frame.length ? frame.subarray(0, copied) : frame, this.length + HEADER_BYTES);
    this.length += HEADER_BYTES + copied;
    if (copied === frame.length) return;
    this.queue(this.takeBatch());
    this.queue(Buffer.from(frame.buffer, frame.byteOffset + copied, frame.length - copied));
  }

  /** The next bytes to write. Frames since the last call are joined, long ones are divided. */
  take(): Buffer | undefined {
    const [first] = this.ahead;
    if (first === undefined) return this.takeBatch();
    const piece = first.subarray(0, PIECE_BYTES_MAX);
    if (piece.length < first.length) this.ahead[0] = first.subarray(piece.length);
    else this.ahead.shift();
    this.aheadBytes -= piece.length;
    return piece;
  }

  private queue(bytes: Buffer | undefined): void {
    if (bytes === undefined) return;
    this.ahead.push(bytes);
    this.aheadBytes += bytes.length;
  }

  private takeBatch(): Buffer | undefined {
    if (!this.batch) return undefined;
    const bytes = this.length === this.batch.length ? this.batch : this.batch.subarray(0, this.length);
    this.batch = undefined;
    this.lastLength = this.length;
    this.length = 0;
    return bytes;
  }

  /** The batch, with room for this many more bytes. */
  private room(bytes: number): Buffer {
    const needed = this.length + bytes;
    if (!this.batch) {
      this.batch = Buffer.allocUnsafe(Math.max(needed, Math.min(this.lastLength, BATCH_BYTES_KEPT)));
    } else if (needed > this.batch.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, this.batch.length * 2));
      this.batch.copy(larger, 0, 0, this.length);
      this.batch = larger;
    }
    return this.batch;
  }
}
