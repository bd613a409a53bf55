/** A client or an observer often runs beside a server, with that server's variables. It must not take what belongs to the server. */
import { createServer } from 'node:net';
import { DEFAULTS } from './defaults.js';
import type { ResolvedOptions } from './resolve-options.js';
import type { StrategyFacts } from './strategy-facts.js';

export async function adaptToRole(
  facts: StrategyFacts,
  { role, port, bind, transport }: ResolvedOptions,
): Promise<StrategyFacts> {
  if (role === 'member' || transport !== undefined) return facts;
  if (role === 'client') return { ...facts, name: undefined, membersPort: port || DEFAULTS.port };
  // A firewall may admit only the usual port, so an observer keeps it if it is free.
  if (port !== undefined || facts.carriesPort || (await isFree(facts.loopback ?? bind, DEFAULTS.port)))
    return facts;
  return { ...facts, membersPort: DEFAULTS.port };
}

function isFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(false));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
