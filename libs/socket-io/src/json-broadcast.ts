/** Most events are short, and only JSON. As one text, they need no plain copy, and V8 encodes and decodes them natively. */
import type { BroadcastFlags, BroadcastOptions } from 'socket.io-adapter';
import type { Call, Packet } from './calls.js';
import type { NamespaceAddress } from './server-address.js';

/** JSON can be several times as long as a value of the bus, and must not make an event exceed the limit of a message. */
const LENGTH_MAX = 16 * 1024;
/** Also ends circular references. */
const LEVELS_MAX = 16;

type Fields = [
  path: string,
  port: string,
  ports: readonly string[],
  namespace: string,
  packet: Packet,
  rooms: string[],
  except: string[],
  flags: BroadcastFlags,
];

/** Undefined if JSON may lose something that clients would get. */
export function broadcastToJson(
  at: NamespaceAddress,
  packet: Packet,
  opts: BroadcastOptions,
): string | undefined {
  const [rooms, except] = [[...opts.rooms], [...(opts.except ?? [])]];
  if (!rooms.every(isText) || !except.every(isText) || !isJson(packet.data, 0)) return undefined;
  const text = JSON.stringify([
    at.path,
    at.port,
    at.ports,
    at.namespace,
    packet,
    rooms,
    except,
    opts.flags ?? {},
  ] satisfies Fields);
  return text.length <= LENGTH_MAX ? text : undefined;
}

export function broadcastFromJson(text: string): { readonly at: NamespaceAddress; readonly call: Call } {
  const [path, port, ports, namespace, packet, rooms, except, flags] = JSON.parse(text) as Fields;
  return {
    at: { path, port, ports, namespace },
    call: { type: 'broadcast', packet, opts: { rooms: new Set(rooms), except: new Set(except), flags } },
  };
}

function isText(room: unknown): boolean {
  return typeof room === 'string';
}

function isJson(value: unknown, level: number): boolean {
  if (typeof value !== 'object' || value === null) return typeof value !== 'bigint';
  // `toJSON()` may return binary data.
  if ('toJSON' in value) return value.toJSON === Date.prototype.toJSON;
  if (level === LEVELS_MAX || 'byteLength' in value) return false;
  for (const item of Array.isArray(value) ? value : Object.values(value))
    if (!isJson(item, level + 1)) return false;
  return true;
}
