/** Processes of disk-node.mjs, which are killed and started again on their directories. */
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterDiskStatus } from '@nest-cluster/core';
import { freePort } from './free-port.js';
import { linesOf } from './lines.js';
import { ProcessDriver } from './process-driver.js';
import { programAt } from './program-at.js';
import { until } from './until.js';

export const DISK_NODE = join(__dirname, '../programs/disk-node.mjs');

interface State {
  readonly ready: boolean;
  readonly state: string;
  readonly disk: ClusterDiskStatus;
  readonly warnings: readonly string[];
}

function expectState(state: State, expected: object): true {
  expect(state).toMatchObject(expected);
  return true;
}

export class DiskNode extends ProcessDriver {
  readonly lines = linesOf(this.process);
  private readonly closed = once(this.process, 'close');

  state(): Promise<State> {
    return this.ask('state');
  }

  /** Waits until the state is as described. A timeout shows the log. */
  async reaches(expected: object): Promise<this> {
    await until('the state', async () => expectState(await this.state(), expected)).catch((error: Error) => {
      throw new Error(`${error.message}\n${this.lines.slice(-30).join('\n')}`);
    });
    return this;
  }

  /** The output of a start that fails. */
  async refusal(): Promise<string> {
    await this.closed;
    if (this.process.exitCode !== 1) throw new Error(`it ended with ${this.process.exitCode}`);
    return this.lines.join('\n');
  }

  async stop(): Promise<void> {
    this.signal('SIGTERM');
    await this.closed;
  }
}

export class DiskCluster {
  readonly folder = mkdtempSync(join(tmpdir(), 'nest-cluster-disk-'));
  program = programAt(DISK_NODE);
  private readonly secret = randomBytes(32).toString('hex');
  private readonly nodes: DiskNode[] = [];

  private constructor(
    readonly size: number,
    private readonly port: number,
  ) {}

  /** Ends all processes, and deletes their files, after the work. */
  static async using(size: number, work: (cluster: DiskCluster) => Promise<void>): Promise<void> {
    const cluster = new DiskCluster(size, await freePort());
    try {
      await work(cluster);
    } finally {
      await cluster.kill();
      rmSync(cluster.folder, { recursive: true });
    }
  }

  directory(place: number): string {
    return join(this.folder, `node-${place}`);
  }

  /** Each process has a new name and new ports. */
  start(place: number, more: Readonly<Record<string, string>> = {}): DiskNode {
    const env = {
      JOURNAL: join(this.folder, 'journal'),
      NO_COLOR: '1',
      CLUSTER_NAME: 'shop',
      CLUSTER_SECRET: this.secret,
      CLUSTER_SIZE: String(this.size),
      CLUSTER_BIND: '127.0.0.1',
      CLUSTER_GOSSIP_INTERFACE: '127.0.0.1',
      CLUSTER_GOSSIP_PORT: String(this.port),
      CLUSTER_STORE_DIRECTORY: this.directory(place),
      ...more,
    };
    const node = new DiskNode(fork(this.program, [], { silent: true, cwd: this.folder, env }));
    this.nodes.push(node);
    return node;
  }

  /** Starts a node for each place, and waits until the cluster is green. */
  startAll<const Places extends readonly number[]>(
    ...places: Places
  ): Promise<{ [At in keyof Places]: DiskNode }> {
    const nodes = Promise.all(
      places.map((place) => this.start(place).reaches({ ready: true, state: 'green' })),
    );
    return nodes as Promise<{ [At in keyof Places]: DiskNode }>;
  }

  async kill(): Promise<void> {
    await Promise.all(this.nodes.splice(0).map((node) => node.end()));
  }

  /** What the nodes have noted, in order. */
  noted(kind: 'key' | 'count' | 'lock' | 'term' | 'tick'): string[] {
    const lines = readFileSync(join(this.folder, 'journal'), 'utf8').split('\n').slice(0, -1);
    return lines.filter((line) => line.startsWith(kind)).map((line) => line.slice(kind.length + 1));
  }
}
