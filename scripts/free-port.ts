import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/**
 * First port of a range that no system assigns automatically, so other tests with automatic ports do not
 * collide.
 */
const FIRST = 20_000;
const LAST = 32_000;
/** The port of a server that a test has stopped looks free. So each worker of a pool has its own part of the range. */
const WORKERS = Number(process.env['TESTS_SHARE_CORES'] ?? 1);
const SPAN = Math.floor((LAST - FIRST) / WORKERS);
const OWN_FIRST = FIRST + SPAN * (Number(process.env['JEST_WORKER_ID'] ?? 0) % WORKERS);

/** For the same reason, a spec gets no port twice while it has enough others. */
const given = new Set<number>();

/** Finds a port that is currently free for TCP and UDP, for a program that cannot choose one itself. */
export function freePort(host = '127.0.0.1'): Promise<number> {
  return freePorts(1, host);
}

/** Returns the first of `count` consecutive free ports. Without a host they are free on all addresses. */
export async function freePorts(count: number, host?: string): Promise<number> {
  for (;;) {
    if (given.size > SPAN / 2) given.clear();
    const first = randomInt(OWN_FIRST, OWN_FIRST + SPAN - count);
    const ports = Array.from({ length: count }, (_, index) => first + index);
    if (ports.some((port) => given.has(port))) continue;
    for (const port of ports) given.add(port);
    let free = 0;
    while (free < count && (await isFree(first + free, host))) free++;
    if (free === count) return first;
  }
}

async function isFree(port: number, host: string | undefined): Promise<boolean> {
  const kind = host === undefined || host.includes(':') ? 'udp6' : 'udp4';
  return (
    (await getsPort(createServer().listen(port, host))) &&
    (await getsPort(createSocket(kind).bind(port, host)))
  );
}

/** Resolves with true if the port could be bound. Releases it. */
async function getsPort(held: Server | Socket): Promise<boolean> {
  try {
    await once(held, 'listening');
  } catch {
    return false;
  }
  held.close();
  await once(held, 'close');
  return true;
}
