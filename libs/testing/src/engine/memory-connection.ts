/** The parts of an `EngineConnection` on a `MemoryServer`. */
import {
  leaseFromText,
  leaseToText,
  type ContactRegistry,
  type EngineConnection,
  type EngineLookout,
  type EngineSpace,
  type EngineSpaceName,
  type ElectionRecords,
  type LeaseRegister,
  type PubSub,
} from '@nest-cluster/core';
import type { MemoryLine } from './memory-line.js';
import type { MemoryServer } from './memory-server.js';

/** The connection of one node to a `MemoryEngine`. */
export interface MemoryConnection extends EngineConnection {
  /** While false, all calls of this node fail. Setting it to false ends its subscriptions. */
  isReachable: boolean;
  /** Number of requests that this node has sent. */
  requests: number;
}

export interface Access {
  readonly server: MemoryServer;
  readonly line: MemoryLine;
  readonly cluster: string;
}

export function memorySpace({ server, line, cluster }: Access, part: EngineSpaceName): EngineSpace {
  const name = `${part} ${cluster}`;
  const incomplete = new Error('changes are missing');
  let listedEra: string | undefined;
  return {
    head: (signal) =>
      line.request({ part, type: 'read', key: '' }, signal, () => ({
        revision: server.space(name).revision,
        era: server.era,
      })),
    ...(server.clockRevision > 0 && {
      readClock: (signal) =>
        line.request({ part, type: 'read', key: '' }, signal, () => server.clockRevision),
    }),
    read: (key, signal) =>
      line.request({ part, type: 'read', key }, signal, () => {
        const entry = server.space(name).entries.get(key);
        return entry && { ...entry, era: server.era };
      }),
    readMany: (keys, signal) =>
      line.request({ part, type: 'read', key: keys[0] ?? '' }, signal, () =>
        keys.flatMap((key) => server.space(name).entries.get(key) ?? []),
      ),
    write: (write, signal) =>
      line.request({ part, type: 'write', key: write.key }, signal, () => server.writeEntry(name, write)),
    list: async (listed, signal) => {
      const answer = await line.request({ part, type: 'list', key: '' }, signal, () => {
        const { entries, revision } = server.space(name);
        return { entries: [...entries.values()], revision, era: server.era };
      });
      for (const entry of answer.entries) listed(entry);
      listedEra = answer.era;
      return answer.revision;
    },
    findDeleted: (keys, known, signal) =>
      line.request({ part, type: 'read', key: '' }, signal, () => (server.hasKept(name, known) ? keys : [])),
    follow: (after, changed, signal) =>
      line
        .subscribe(part, '', signal, (send) => {
          const missed = server.changesAfter(name, after);
          if (missed === undefined || listedEra !== server.era) throw incomplete;
          for (const change of missed) send(() => changed(change));
          return server.changes.subscribe(name, (change) => send(() => changed(change)));
        })
        .catch((error: unknown) => {
          if (error !== incomplete) throw error;
          return 'incomplete' as const;
        }),
  };
}

export function memoryRegister({ server, line, cluster }: Access, key: string): LeaseRegister {
  const name = JSON.stringify([cluster, key]);
  return {
    subject: 'the lease in memory',
    read: (signal) =>
      line.request({ part: 'lease', type: 'read', key }, signal, () => {
        const text = server.data.leases.get(name);
        return { lease: text === undefined ? null : leaseFromText(text), era: server.era };
      }),
    write: (change, signal) =>
      line.request({ part: 'lease', type: 'write', key }, signal, () => {
        if (change.era !== server.era || change.base?.version !== server.data.leases.get(name))
          return 'conflict';
        const text = leaseToText(change);
        server.data.leases.set(name, text);
        server.leaseChanges.publish(name, text);
        return leaseFromText(text);
      }),
    watch: (changed, signal) =>
      line.subscribe('lease', key, signal, (send) =>
        server.leaseChanges.subscribe(name, (text) => send(() => changed(leaseFromText(text)))),
      ),
  };
}

export function memoryElections({ server, line, cluster }: Access): ElectionRecords {
  return {
    list: (limit, signal) =>
      line.request({ part: 'lease', type: 'list', key: '' }, signal, () =>
        Array.from(server.data.leases.keys(), (name) => JSON.parse(name) as [string, string])
          .flatMap(([owner, key]) => (owner === cluster && key !== '' ? [key] : []))
          .slice(0, limit),
      ),
    remove: (key, { version }, signal) =>
      line.request({ part: 'lease', type: 'write', key }, signal, () => {
        const name = JSON.stringify([cluster, key]);
        if (server.data.leases.get(name) === version) server.data.leases.delete(name);
      }),
  };
}

export function memorySessions({ server, line, cluster }: Access): ContactRegistry {
  const part = 'sessions';
  const nameOf = (key: string): string => JSON.stringify([cluster, key]);
  return {
    put: (key, entry, ttlMs, signal) =>
      line.request({ part, type: 'write', key }, signal, () => server.putSession(cluster, key, entry, ttlMs)),
    list: (signal) =>
      line.request({ part, type: 'list', key: '' }, signal, () => [...server.listSessions(cluster).keys()]),
    delete: (key, signal) =>
      line.request({ part, type: 'write', key }, signal, () => void server.data.sessions.delete(nameOf(key))),
  };
}

export function memoryLookout(access: Access): EngineLookout {
  const { server, line, cluster } = access;
  const alert = (channel: string): void => server.packets.publish(`${channel} ${cluster}`, '');
  return {
    listSessions: (signal) =>
      line.request({ part: 'sessions', type: 'list', key: '' }, signal, () => server.listSessions(cluster)),
    mayBeConnected: (channel, signal) => askForListener(access, channel, signal),
    measureSolitude: (signal) =>
      line.request({ part: 'server', type: 'read', key: '' }, signal, () =>
        server.leaseChanges.has(JSON.stringify([cluster, ''])) ? 0 : server.runtime.mono() - server.startedAt,
      ),
    sendAlert: (channel, signal) =>
      line.request({ part: 'pubSub', type: 'write', key: channel }, signal, () => alert(channel)),
    prepareWill: async (entry, ttlMs, channel) => () => {
      const store = (): void => {
        server.putSession(cluster, entry, entry, ttlMs);
        alert(channel);
      };
      const { signal } = new AbortController();
      line.request({ part: 'sessions', type: 'write', key: entry }, signal, store).catch(() => undefined);
    },
  };
}

function askForListener(
  { server, line, cluster }: Access,
  channel: string,
  signal: AbortSignal,
): Promise<boolean> {
  return line.request({ part: 'pubSub', type: 'read', key: channel }, signal, () =>
    server.packets.has(`${channel} ${cluster}`),
  );
}

export function memoryPubSub({ server, line, cluster }: Access, textMax: number): PubSub {
  return {
    textMax,
    listen: (channel, heard, signal, began) =>
      line.subscribe('pubSub', channel, signal, (send) => {
        void Promise.resolve().then(began);
        return server.packets.subscribe(`${channel} ${cluster}`, (text) => send(() => heard(text)));
      }),
    mayHaveListener: (channel, signal) => askForListener({ server, line, cluster }, channel, signal),
    publish: (packets, signal) =>
      line.request({ part: 'pubSub', type: 'write', key: packets[0]?.channel ?? '' }, signal, () => {
        for (const { channel, text } of packets)
          if (!/^[\w-]{1,64}$/.test(channel) || text.length > textMax || !/^[ -~]+$/.test(text))
            throw new Error(`a real engine would refuse this packet for the channel ${channel}`);
        for (const { channel, text } of packets) server.packets.publish(`${channel} ${cluster}`, text);
      }),
  };
}
