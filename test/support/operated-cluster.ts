/** Three processes of `operated-node.mjs` on a mesh or an engine. Each keeps its HTTP port over a restart. */
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describePostgres, PostgresServer, urlOf } from '../system/engines/postgres-server.js';
import { describeRedis, startRedis } from '../system/engines/redis-server.js';
import type { Describe } from '../system/engines/server-process.js';
import { forkNodes } from './fork-nodes.js';
import { freePort } from './free-port.js';
import { PAGE_TOKEN } from './page-harness.js';
import { green, type StoreDriver } from './store-driver.js';
import { until } from './until.js';

export const READER_TOKEN = 'reader';
export const NAMES = ['n1', 'n2', 'n3'] as const;
export type Name = (typeof NAMES)[number];

interface Server {
  readonly url: string;
  /** Ends the server. It has its data again after `start`. */
  stop(): Promise<void>;
  start(): Promise<void>;
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void;
  /** For a server that is stopped. */
  loseData?(): Promise<void>;
  close(): Promise<void>;
}

export interface Setup {
  readonly name: string;
  readonly describe: Describe;
  readonly startServer?: () => Promise<Server>;
}

function serverOf(url: string, server: Omit<Server, 'url' | 'stop'>, stop: Server['stop']): Server {
  return {
    url,
    stop,
    start: () => server.start(),
    signal: (signal) => server.signal(signal),
    close: () => server.close(),
  };
}

export const MESH: Setup = { name: 'a mesh', describe };
export const POSTGRES: Setup = {
  name: 'PostgreSQL',
  describe: describePostgres,
  async startServer() {
    const server = await PostgresServer.start();
    return serverOf(urlOf(server.port), server, () => server.stop());
  },
};
export const REDIS: Setup = {
  name: 'Redis',
  describe: describeRedis,
  async startServer() {
    const server = await startRedis('--appendonly', 'yes');
    const loseData = () => rm(join(server.folder, 'appendonlydir'), { recursive: true });
    return {
      ...serverOf(`redis://127.0.0.1:${server.port}`, server, () => server.kill('SIGTERM')),
      loseData,
    };
  },
};

export class OperatedCluster {
  server: Server | undefined;
  private readonly nodes = new Map<Name, StoreDriver>();
  private readonly ports = new Map<Name, number>();
  private readonly tokens = new Map<Name, string>();
  private env: Readonly<Record<string, string>> = {};

  async start({ startServer }: Setup): Promise<void> {
    this.server = await startServer?.();
    this.env = {
      CLUSTER_SECRET: randomBytes(16).toString('hex'),
      CLUSTER_SIZE: '3',
      CLUSTER_GOSSIP_PORT: String(await freePort()),
      CLUSTER_MANAGEMENT_READ_ONLY_TOKEN: READER_TOKEN,
      // With this timeout, a node that holds a lock is leaving until the story releases it, however slow the machine is.
      ...(this.server && { CLUSTER_ENGINE: this.server.url, CLUSTER_SHUTDOWN_TIMEOUT_MS: '600000' }),
    };
    for (const name of NAMES) {
      this.ports.set(name, await freePort());
      await this.restart(name);
    }
    await this.settle();
  }

  async restart(name: Name, token = PAGE_TOKEN): Promise<void> {
    this.tokens.set(name, token);
    await this.nodes.get(name)?.end();
    const [node] = await forkNodes('operated-node.mjs', [name], {
      ...this.env,
      PORT: String(this.ports.get(name)),
      CLUSTER_MANAGEMENT_TOKEN: token,
    });
    this.nodes.set(name, node as StoreDriver);
  }

  node(name: Name): StoreDriver {
    return this.nodes.get(name) as StoreDriver;
  }

  /** Resolves with the leader, once all nodes are green. */
  async settle(): Promise<Name> {
    // The patience for the cluster begins when its processes have loaded.
    await Promise.all(Array.from(this.nodes.values(), (node) => node.state()));
    await green([...this.nodes.values()]);
    return until('a node leads', async () => {
      const leads = await Promise.all(NAMES.map((name) => this.node(name).ask<boolean>('isLeader')));
      return NAMES[leads.indexOf(true)];
    });
  }

  pageOf(name: Name, address: string): string {
    return `${this.baseOf(name)}/ui?token=${this.tokens.get(name)}#/${address}`;
  }

  call(name: Name, method: string, path: string): Promise<Response> {
    return fetch(this.baseOf(name) + path, {
      method,
      headers: { authorization: `Bearer ${this.tokens.get(name)}` },
    });
  }

  async stop(): Promise<void> {
    await Promise.all(Array.from(this.nodes.values(), (node) => node.end()));
    await this.server?.close();
  }

  private baseOf(name: Name): string {
    return `http://127.0.0.1:${this.ports.get(name)}/cluster`;
  }
}
