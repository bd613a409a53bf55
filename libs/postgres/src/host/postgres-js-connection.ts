/** Connections by the package `postgres`. It cannot close a single one, so each is a client of its own, on a socket of ours. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { isRecord } from '@nest-cluster/core/engine';
import type { PostgresJsClient } from './client.js';
import type { OpenConnection } from '../client/connection.js';

/** The parsed options of a client. */
interface Options {
  readonly host: readonly string[];
  readonly port: readonly number[];
  readonly path?: string | false;
  readonly pass: string | (() => Promise<string> | string);
  readonly socket?: (options: Options) => Promise<Socket> | Socket;
}

/** Undefined if the client only looks like one of `postgres`, or if that package cannot be loaded from here. */
export async function postgresJsOpener(client: PostgresJsClient): Promise<OpenConnection | undefined> {
  const options: unknown = Reflect.get(client, 'options');
  if (!isOptions(options)) return undefined;
  const loaded = await import('postgres').catch(() => undefined);
  if (loaded === undefined) return undefined;
  return (listener, attempt) => {
    const index = attempt % options.host.length;
    const target = {
      ...options,
      host: options.host.slice(index, index + 1),
      port: options.port.slice(index, index + 1),
    };
    const lose = (): void => listener.lost(new Error('the connection was closed'));
    const opened = (async () => target.socket?.(target) ?? socketTo(target))().then((socket) =>
      socket.on('error', (error) => listener.lost(error)),
    );
    let isUsed = false;
    const own: object = {
      ...target,
      max: 1,
      idle_timeout: null,
      max_lifetime: null,
      connect_timeout: null,
      fetch_types: false,
      parameters: {},
      shared: { retries: 0, typeArrayMap: {} },
      pass: async () => {
        try {
          const password = typeof target.pass === 'function' ? await target.pass() : target.pass;
          if (!(await opened).destroyed) return password;
        } catch (error) {
          listener.lost(error);
        }
        // The login must not continue: the client would end the process on a rejection, or on a closed socket.
        return new Promise<never>(() => undefined);
      },
      onclose: lose,
      onnotice: () => undefined,
      onnotify: (channel: string, payload: string) => listener.notified(payload, channel),
      // The client would connect again without a pause if a proxy closes each connection.
      socket: async () => {
        const socket = await opened;
        if (socket.connecting) await once(socket, 'connect');
        if (isUsed || socket.destroyed) {
          lose();
          throw new Error('the connection was closed');
        }
        isUsed = true;
        return socket;
      },
    };
    const sql = loaded.default(own);
    return {
      connect: async () => (await Promise.all([sql.unsafe('select'), opened]))[0].state.pid,
      query: (text, values, name) => sql.unsafe(text, [...values], { prepare: name !== undefined }),
      destroy: () => void opened.then(destroy).catch(() => undefined),
    };
  };
}

/**
 * A TLS socket on top of this one ends at `close`, which Node emits later. A write that fails until then raises its error after the
 * client has removed its listeners, and that ends the process.
 */
function destroy(socket: Socket): void {
  if (!socket.destroyed) socket.destroy().emit('close', false);
}

/** The client takes the name for TLS from `host`. */
function socketTo({ host: [host], port: [port = 5432], path }: Options): Socket {
  return Object.assign(path ? connect(path) : connect(port, host), { host, port });
}

function isOptions(options: unknown): options is Options {
  return isRecord(options) && isRecord(options['shared']) && Array.isArray(options['host']);
}
