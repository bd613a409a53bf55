/** Parses and formats contact points: `host:port`, IPv6 hosts in brackets. */

export const PORT_MAX = 65_535;
/** Longest host name in DNS. */
const HOST_LENGTH_MAX = 253;
const HOST = /^[A-Za-z0-9_.-]+$/;
const IPV6 = /^[0-9A-Fa-f:.]+(%[A-Za-z0-9_.-]+)?$/;
const WRITTEN = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d{1,5}))?$/;

/** Address for `localhost`. Systems differ in whether they listen on its IPv4 or its IPv6 address. */
export const LOCALHOST = '127.0.0.1';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** Default control port, for strategies that do not publish ports. */
export const CONTROL_PORT = 45_893;

/** True for a port that can be dialled, 1 to 65535. */
export function isPort(port: unknown): port is number {
  return typeof port === 'number' && Number.isInteger(port) && port >= 1 && port <= PORT_MAX;
}

/** True for a host name, an IPv4 or an IPv6 address without brackets. */
export function isHost(host: unknown): host is string {
  return (
    typeof host === 'string' &&
    host.length <= HOST_LENGTH_MAX &&
    (HOST.test(host) || (host.includes(':') && IPV6.test(host)))
  );
}

/** True for an address that only this machine can reach. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host);
}

/** True for the address that binds all addresses of the machine. */
export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

/**
 * Normalizes an address, so two spellings do not count as two voters: host names in lower case without the
 * trailing dot, IPv6 as in RFC 5952, IPv4-mapped IPv6 as IPv4, and `localhost` as the address that nodes bind
 * for it.
 */
export function contactPoint(host: string, port: number): ContactPoint {
  const written = host.includes(':') ? shortest(host) : host.toLowerCase().replace(/(?<=.)\.$/, '');
  if (written.includes(':')) return `[${written}]:${port}`;
  return `${written === 'localhost' ? LOCALHOST : written}:${port}`;
}

function shortest(host: string): string {
  const [address = '', zone] = host.split('%');
  const url = `http://[${address}]`;
  const written = URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : address;
  const [, high, low] = /^::ffff:([0-9a-f]+):([0-9a-f]+)$/.exec(written) ?? [];
  if (high !== undefined && low !== undefined)
    return [high, low].flatMap((half) => [parseInt(half, 16) >> 8, parseInt(half, 16) & 255]).join('.');
  return zone === undefined ? written : `${written}%${zone}`;
}

/**
 * Undefined unless the text is a host with a port. `defaultPort` applies when the text has no port. Platforms give an IPv6 address
 * without brackets, and all its groups then belong to the host.
 */
export function parseContactPoint(text: string, defaultPort?: number): HostPort | undefined {
  const written = text.trim();
  const [, bracketed, plain, digits] = WRITTEN.exec(written) ?? [];
  const host =
    bracketed ?? plain ?? (URL.canParse(`http://[${written.split('%')[0]}]`) ? written : undefined);
  const port = digits === undefined ? defaultPort : Number(digits);
  return isHost(host) && isPort(port) ? { host, port } : undefined;
}

/**
 * The addresses in a list. A number after a host is its port: no host has such a name, and `127.0.0.1 7001` is how tables list it.
 */
export function addressesIn(items: readonly string[]): readonly string[] {
  const addresses: string[] = [];
  for (const item of items) {
    // A port without a host becomes an invalid address.
    if (/^:?\d*$/.test(item))
      addresses.push(`${addresses.pop()?.replace(/:$/, '') ?? ''}:${item.replace(':', '')}`);
    else addresses.push(item);
  }
  return addresses;
}

/** `host:port` of a control plane. IPv6 hosts in brackets. */
export type ContactPoint = string;
