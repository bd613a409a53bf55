// The baseline: the least that Node needs for an acknowledged write. Each of three nodes has a Map. The writes of one turn leave
// in one TLS write for each peer, and a peer acknowledges all of them with one byte. It uses no code of the product, validates
// nothing, and has no versions, timeouts or repair.
import { once } from 'node:events';
import { connect, createServer } from 'node:tls';
import { serve, watchPauses, writeLoad } from '../load.mjs';

const psk = Buffer.from(process.env.CLUSTER_SECRET, 'hex');
const TLS = { ciphers: 'TLS_AES_128_GCM_SHA256', minVersion: 'TLSv1.3' };
/** A batch begins with its length, and a write with the lengths of key and value. */
const BATCH_HEADER = 4;
const WRITE_HEADER = 5;
const BATCH_BYTES_MAX = 4 * 1024 * 1024;

const map = new Map();
const peers = [];
/** Resolve the batches that wait for an acknowledgement, oldest first. */
const waiting = [];
let resolved = 0;
let batch;
let longestPause;

function set(key, value) {
  if (batch === undefined) {
    batch = { texts: [], bytes: BATCH_HEADER, done: new Promise((resolve) => waiting.push(resolve)) };
    process.nextTick(flush);
  }
  map.set(key, value);
  batch.texts.push(key, value);
  batch.bytes += WRITE_HEADER + key.length + value.length;
  return batch.done;
}

function flush() {
  const { texts, bytes } = batch;
  batch = undefined;
  const frame = Buffer.allocUnsafe(bytes);
  let at = frame.writeUInt32BE(bytes);
  for (let index = 0; index < texts.length; index += 2) {
    frame[at] = texts[index].length;
    at = frame.writeUInt32BE(texts[index + 1].length, at + 1);
    at += frame.latin1Write(texts[index], at);
    at += frame.latin1Write(texts[index + 1], at);
  }
  for (const peer of peers) peer.write(frame);
}

/** Each byte from a peer acknowledges one batch. */
async function dial(port) {
  const identity = { pskCallback: () => ({ psk, identity: 'bench' }), checkServerIdentity: () => undefined };
  const socket = connect({ ...TLS, ...identity, host: '127.0.0.1', port }).setNoDelay();
  await once(socket, 'secureConnect');
  let acknowledged = 0;
  socket.on('data', ({ length }) => {
    for (acknowledged += length; resolved < acknowledged; resolved++) waiting.shift()();
  });
  peers.push(socket.on('error', () => process.exit()));
}

function follow(socket) {
  const buffer = Buffer.allocUnsafe(BATCH_BYTES_MAX);
  const ack = Buffer.of(1);
  let length = 0;
  socket.setNoDelay().on('error', () => process.exit());
  socket.on('data', (chunk) => {
    buffer.set(chunk, length);
    length += chunk.length;
    while (length >= BATCH_HEADER && length >= buffer.readUInt32BE()) {
      const end = buffer.readUInt32BE();
      for (let at = BATCH_HEADER; at < end;) {
        const keyAt = at + WRITE_HEADER;
        const valueAt = keyAt + buffer[at];
        at = valueAt + buffer.readUInt32BE(at + 1);
        map.set(buffer.latin1Slice(keyAt, valueAt), buffer.latin1Slice(valueAt, at));
      }
      buffer.copyWithin(0, end, length);
      length -= end;
      socket.write(ack);
    }
  });
}

const server = createServer({ ...TLS, pskCallback: () => psk }, follow).listen(0, '127.0.0.1');
await once(server, 'listening');
serve({ dial, write: (load) => writeLoad(set, load), pause: () => (longestPause ??= watchPauses())() });
process.once('disconnect', () => process.exit(0));
process.send({ port: server.address().port });
