/** The text of a file as people save it: compressed with gzip or not, in UTF-8 or UTF-16. */
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { createDecoder } from '../../support/saved-text.js';

type Bytes = AsyncIterable<Uint8Array>;

/** A source may give the whole file as one chunk. */
const SLICE_BYTES = 65_536;
const GZIP = 0x1f8b;

/** Yields the text in slices of a bounded length. */
export function textOf(source: AsyncIterable<Uint8Array | string>): AsyncIterable<string> {
  return byStart(byStart(slices(source), unzipped), decoded);
}

async function* slices(source: AsyncIterable<Uint8Array | string>): Bytes {
  for await (const chunk of source) {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    for (let at = 0; at < bytes.length; at += SLICE_BYTES) yield bytes.subarray(at, at + SLICE_BYTES);
  }
}

/** Lets the first two bytes decide how all are read. */
async function* byStart<Part>(
  source: Bytes,
  read: (all: Bytes, start: Buffer) => AsyncIterable<Part>,
): AsyncIterable<Part> {
  let head = Buffer.alloc(0);
  for await (const chunk of source) {
    head = Buffer.concat([head, chunk]);
    if (head.length >= 2) return yield* read(joined(head, source), head);
  }
}

async function* joined(head: Uint8Array, rest: Bytes): Bytes {
  yield head;
  yield* rest;
}

function unzipped(all: Bytes, start: Buffer): Bytes {
  // An error reaches the reader through the last stream.
  return start.readUInt16BE() === GZIP
    ? pipeline(Readable.from(all), createGunzip({ chunkSize: SLICE_BYTES }), () => undefined)
    : all;
}

async function* decoded(all: Bytes, start: Buffer): AsyncIterable<string> {
  const decode = createDecoder(start);
  for await (const chunk of all) yield decode(chunk, false);
  yield decode(new Uint8Array(), true);
}
