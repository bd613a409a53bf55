/**
 * Reads the JSON body of an authorized call. The total size of incomplete bodies is limited, so slow clients
 * cannot use unlimited memory.
 */
import type { IncomingMessage } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import { RESOLVED_OPTIONS, type ResolvedOptions } from '@nest-cluster/core/internal';
import { incomingOf, type HttpRequest } from './http.js';
import { parseJson } from './json-text.js';
import { badRequest, busy, tooLarge, tooSlow, unsupported } from './problem.js';
import { bodyHeadOf } from './deferred-body.js';

/** Maximum number of incomplete bodies of the maximum size. */
const LARGEST_AT_ONCE = 8;
/** Maximum number of incomplete bodies. */
const BODIES_MAX = 256;
/**
 * Timeout for one body, in milliseconds. Shorter than the connection's timeout, so the client receives an
 * error response.
 */
const READING_MS = 8_000;

@Injectable()
export class BodyReader {
  /**
   * Larger than the store's limit, because JSON may be longer than the stored value. The store checks its own
   * limit.
   */
  private readonly bytesMax: number;
  private bodies = 0;
  private bytes = 0;

  constructor(@Inject(RESOLVED_OPTIONS) { store }: ResolvedOptions) {
    this.bytesMax = 2 * store.maxValueBytes + 1_024;
  }

  /** Reads any JSON value. */
  async read(request: HttpRequest, depthMax?: number): Promise<unknown> {
    const message = incomingOf(request);
    const { bytes, type, encoding } = bodyHeadOf(message);
    if (encoding !== undefined && encoding !== 'identity')
      throw unsupported(`the body is encoded as ${JSON.stringify(encoding)}; send it as it is`);
    if (!isJson(type) || bytes === 0) throw badRequest('the body must be JSON, sent as application/json');
    if (bytes !== undefined && bytes > this.bytesMax) throw tooLarge(this.bytesMax);
    const release = this.reserve(bytes ?? this.bytesMax);
    try {
      return parseJson(await collect(message, this.bytesMax), depthMax);
    } finally {
      release();
    }
  }

  /** Undefined without a body. */
  async readOptional(request: HttpRequest): Promise<unknown> {
    return bodyHeadOf(incomingOf(request)).bytes === 0 ? undefined : this.read(request);
  }

  /** A body without an announced length counts with the maximum size. */
  private reserve(bytes: number): () => void {
    if (this.bodies >= BODIES_MAX || this.bytes + bytes > LARGEST_AT_ONCE * this.bytesMax) throw busy();
    this.bodies++;
    this.bytes += bytes;
    return () => {
      this.bodies--;
      this.bytes -= bytes;
    };
  }
}

function isJson(contentType: string | undefined): boolean {
  return /^application\/([\w.+-]+\+)?json *(;|$)/i.test(contentType ?? '');
}

function collect(message: IncomingMessage, bytesMax: number): Promise<Buffer> {
  if (message.readableDidRead)
    throw new Error('something in front of the management calls has read the body');
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    const deadline = setTimeout(() => end(() => reject(tooSlow(READING_MS))), READING_MS);
    const take = (chunk: Buffer) => {
      size += chunk.length;
      if (size > bytesMax) end(() => reject(tooLarge(bytesMax)));
      else chunks.push(chunk);
    };
    const complete = () => end(() => resolve(Buffer.concat(chunks)));
    const breakOff = () => end(() => reject(badRequest('the body ended early')));
    /** Ignores the rest of the body. */
    const end = (settle: () => void) => {
      clearTimeout(deadline);
      message.off('data', take).off('end', complete).off('close', breakOff).resume();
      settle();
    };
    message.on('data', take).once('end', complete).once('close', breakOff).once('error', breakOff);
  });
}
