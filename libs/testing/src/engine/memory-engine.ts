/** A `ClusterEngine` in the memory of one process, which can fail like a real one. */
import type { ClusterEngine } from '@nest-cluster/core';
import { inBackground, NODE_RUNTIME } from '@nest-cluster/core/internal';
import {
  memoryElections,
  memoryLookout,
  memoryPubSub,
  memoryRegister,
  memorySessions,
  memorySpace,
  type MemoryConnection,
} from './memory-connection.js';
import { MemoryLine, type EngineFault, type EngineRequest } from './memory-line.js';
import { memorySchedules } from './memory-schedules.js';
import { memoryRecords } from './memory-records.js';
import { emptyData, MemoryServer, type ServerData } from './memory-server.js';

/** Options of `MemoryEngine`. */
export interface MemoryEngineOptions {
  /** The monotonic clock and the timers of the engine, in milliseconds. Default: those of Node. */
  readonly runtime?: {
    readonly mono: () => number;
    readonly after: (ms: number, act: () => void) => () => void;
  };
  /** Duration of a lease, in milliseconds. Default 5,000. */
  readonly leaseMs?: number;
  /** Maximum length of a packet. Default 7,900, as with PostgreSQL. */
  readonly textMax?: number;
  /** `best-effort` stands for an engine that can have two primaries, such as Redis with a replica. Default `engine`. */
  readonly guarantee?: 'engine' | 'best-effort';
  /** Returns milliseconds since 1970. Revisions then follow this clock, as on PostgreSQL and Redis. Default: they count from 1, as on etcd. */
  readonly revisionClock?: () => number;
}

/** Keeps whole clusters in the memory of one process. Pass it as `engine` to all nodes of a test. */
export class MemoryEngine implements ClusterEngine {
  /** For logs and status. */
  readonly name = 'memory';
  /** Number of requests of all nodes so far. */
  requests = 0;
  /** Called for each request and each event, and decides what happens to it. By default it arrives at once. */
  fault: ((request: EngineRequest, connection: MemoryConnection) => EngineFault | undefined) | undefined;
  private readonly server: MemoryServer;
  private readonly lines = new Map<MemoryConnection, MemoryLine>();
  private isUp = true;

  constructor(private readonly options: MemoryEngineOptions = {}) {
    this.server = new MemoryServer(options.runtime ?? inBackground(NODE_RUNTIME), options.revisionClock);
  }

  /** The open connections, in the order of their creation. */
  get connections(): readonly MemoryConnection[] {
    return [...this.lines.keys()];
  }

  /** While false, all calls fail. Setting it to false ends all subscriptions. Sessions still expire. */
  get isAvailable(): boolean {
    return this.isUp;
  }

  set isAvailable(isAvailable: boolean) {
    this.isUp = isAvailable;
    if (!isAvailable) this.interruptLines();
  }

  /** Ends all pending calls, and begins a new era. With `empty`, all data is lost, and revisions count from 1 again. */
  restart(data: 'kept' | 'empty' = 'kept'): void {
    this.startWith(data === 'kept' ? this.server.data : emptyData());
  }

  /** From now on, a replica receives no writes. Returns a function that makes it take over, so all later writes are lost. */
  cutReplica(): () => void {
    const copy = this.server.copyData();
    return () => this.startWith(copy);
  }

  /** Deletes these records of all clusters, as an operator could. The era stays, and no node is told. */
  deleteAll(part: 'leases' | 'sessions'): void {
    this.server.data[part].clear();
  }

  /** Opens the connection of one node. */
  connect(cluster: string): MemoryConnection {
    const { server } = this;
    const { leaseMs = 5_000, textMax = 7_900, guarantee = 'engine' } = this.options;
    let isReachable = true;
    const line = new MemoryLine({
      runtime: server.runtime,
      isOpen: () => this.isUp && isReachable && this.lines.has(connection),
      faultOf: (request) => {
        if (request.type !== 'event') for (const counter of [this, connection]) counter.requests++;
        return this.fault?.(request, connection);
      },
    });
    const access = { server, line, cluster };
    const spaces = {
      store: memorySpace(access, 'store'),
      members: memorySpace(access, 'members'),
      locks: memorySpace(access, 'locks'),
    };
    const connection: MemoryConnection = {
      requests: 0,
      get isReachable() {
        return isReachable;
      },
      set isReachable(value) {
        isReachable = value;
        if (!value) line.interrupt();
      },
      lease: {
        leaseMs,
        guarantee,
        register: (election = '') => memoryRegister(access, election),
        elections: memoryElections(access),
      },
      sessions: memorySessions(access),
      pubSub: memoryPubSub(access, textMax),
      lookout: memoryLookout(access),
      schedules: memorySchedules(access),
      records: memoryRecords(access),
      space: (name) => spaces[name],
      intactMs: (signal) =>
        line.request(
          { part: 'server', type: 'read', key: '' },
          signal,
          () => server.runtime.mono() - server.startedAt,
        ),
      close: async () => {
        this.lines.delete(connection);
        line.interrupt();
      },
    };
    this.lines.set(connection, line);
    return connection;
  }

  private startWith(data: ServerData): void {
    this.server.startWith(data);
    this.interruptLines();
  }

  private interruptLines(): void {
    for (const line of this.lines.values()) line.interrupt();
  }
}
