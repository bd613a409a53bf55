/** Keeps an upload in a temporary file, because an import reads it twice. */
import { randomUUID } from 'node:crypto';
import { open, unlink, type FileHandle } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { asError } from '@nest-cluster/core/internal';
import { bodyHeadOf, prolongArrival } from '../http/deferred-body.js';
import { badRequest, Problem, unavailable } from '../http/problem.js';

const CHUNK_BYTES = 65_536;

export class Spool {
  bytes = 0;
  private file: FileHandle | undefined;

  async fill(request: IncomingMessage, bytesMax: number): Promise<void> {
    if ((bodyHeadOf(request).bytes ?? 0) > bytesMax) throw tooLarge(bytesMax);
    const path = join(tmpdir(), `nest-cluster-${randomUUID()}`);
    this.file = await open(path, 'wx+', 0o600).catch(refuse);
    // Without a name, the file ends with the process, also after a crash.
    await unlink(path).catch(refuse);
    let prolongedAt = 0;
    try {
      for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
        this.bytes += chunk.length;
        if (this.bytes > bytesMax) throw tooLarge(bytesMax);
        await this.file.appendFile(chunk).catch(refuse);
        if (this.bytes - prolongedAt < CHUNK_BYTES) continue;
        prolongedAt = this.bytes;
        prolongArrival(request);
      }
    } catch (error) {
      request.resume();
      throw error instanceof Problem ? error : badRequest('nothing was imported: the upload ended early');
    }
  }

  async *read(): AsyncGenerator<Uint8Array> {
    for (let at = 0; this.file !== undefined;) {
      const { buffer, bytesRead } = await this.file.read(Buffer.alloc(CHUNK_BYTES), 0, CHUNK_BYTES, at);
      if (bytesRead === 0) return;
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }

  async close(): Promise<void> {
    await this.file?.close();
  }
}

function tooLarge(bytesMax: number): Problem {
  return new Problem(
    413,
    'PAYLOAD_TOO_LARGE',
    `nothing was imported: the file is larger than ${bytesMax} bytes; compress it with gzip, or raise store.bytesMax`,
  );
}

function refuse(error: unknown): never {
  throw unavailable(
    `nothing was imported: this node cannot keep the upload (${asError(error).message}); set TMPDIR to a writable directory with enough room`,
  );
}
