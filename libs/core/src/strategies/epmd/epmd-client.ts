/** Client for port mappers, both Erlang's and ours. Every answer is limited in size and time (W5). */
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import type { HostPort } from '../../support/contact-point.js';
import type { Registered } from './epmd-protocol.js';
import {
  aliveRequest,
  NAMES_MAX,
  namesRequest,
  portRequest,
  readAliveReply,
  readNamesReply,
  readPortReply,
} from './epmd-protocol.js';

/** Maximum time without data from a port mapper, in milliseconds. */
const SILENCE_MS = 2_000;
const REPLY_BYTES_MAX = 512 * 1_024;

/** All names that are registered on the host. */
export async function names(address: HostPort, signal?: AbortSignal): Promise<readonly string[]> {
  const found = readNamesReply(await exchange(address, namesRequest(), signal));
  if (!found) throw new Error(`${address.host}:${address.port} is not a port mapper`);
  return found.slice(0, NAMES_MAX);
}

/** The registration of a name; undefined if there is none. */
export async function lookUp(
  address: HostPort,
  name: string,
  signal?: AbortSignal,
): Promise<Registered | undefined> {
  return readPortReply(await exchange(address, portRequest(name), signal));
}

/**
 * Registers a name as long as the returned socket is open. Resolves with undefined if the name is taken. The
 * socket closes when the port mapper ends.
 */
export function register(
  address: HostPort,
  name: string,
  port: number,
  extra: Buffer,
): Promise<Socket | undefined> {
  return new Promise((resolve, reject) => {
    const socket = connect(address);
    const where = `${address.host}:${address.port}`;
    let reply = Buffer.alloc(0);
    const read = (chunk: Buffer): void => {
      reply = Buffer.concat([reply, chunk]);
      const accepted = readAliveReply(reply);
      if (accepted === 'more') return;
      socket.off('data', read).setTimeout(0);
      if (accepted) return resolve(socket.resume());
      if (accepted === false) resolve(undefined);
      else reject(new Error(`${where} is not a port mapper`));
      // The port mapper keeps the connection open after it has refused a name.
      socket.destroy();
    };
    socket.setKeepAlive(true, 30_000);
    socket.setTimeout(SILENCE_MS, () => socket.destroy(new Error(`port mapper ${where} does not answer`)));
    // These listeners stay for the life of the socket. An unhandled error would end the process.
    socket.on('error', reject);
    socket.on('close', () => reject(new Error(`port mapper ${where} closed the connection`)));
    socket.on('data', read);
    socket.write(aliveRequest(name, port, extra));
  });
}

/** Sends a request, and reads until the port mapper closes the connection. */
function exchange(address: HostPort, request: Buffer, signal?: AbortSignal): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const socket = connect({ ...address, ...(signal ? { signal } : {}) });
    const fail = (what: string): void => {
      socket.destroy(new Error(`port mapper ${address.host}:${address.port} ${what}`));
    };
    socket.setTimeout(SILENCE_MS, () => fail('does not answer'));
    socket.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes > REPLY_BYTES_MAX) return fail('sent too much data');
      chunks.push(chunk);
    });
    socket.on('error', reject);
    socket.on('end', () => resolve(Buffer.concat(chunks)));
    socket.on('close', () =>
      reject(new Error(`port mapper ${address.host}:${address.port} closed the connection`)),
    );
    socket.write(request);
  });
}
