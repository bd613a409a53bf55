/** Replicas of the application with their PostgreSQL and Redis, as a platform with a load balancer would run them. */
import { spawn, type ChildProcess } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { startRedis } from '../../system/engines/redis-server.js';
import type { ServerProcess } from '../../system/engines/server-process.js';
import { DemoCluster } from '../../support/demo-cluster.js';
import { freePort } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { until } from '../../support/until.js';
import { buildApplication, type NestVersion } from './build.js';

export type Backend = 'mesh' | 'engine';

/** A line of `src/journal.ts`. */
export interface Note {
  readonly type: string;
  readonly by: string;
  readonly at: number;
  readonly context: { tenant: string | null; hasEntityManager: boolean; isInTransaction: boolean };
  readonly [field: string]: unknown;
}

export interface Answer {
  readonly status: number;
  readonly text: string;
}

export const MANAGEMENT_TOKEN = 'token-of-the-operators';
const JWT_SECRET = 'only-for-this-test';
/** A replica loads about 5,000 modules. */
const START_MS = 180_000;
const REQUEST_MS = 60_000;

export function tokenOf(tenant: string): string {
  const signed = [{ alg: 'HS256' }, { tenant }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${signed}.${createHmac('sha256', JWT_SECRET).update(signed).digest('base64url')}`;
}

export class Replica {
  readonly log: readonly string[];
  readonly ended: Promise<unknown>;

  constructor(
    readonly name: string,
    readonly origin: string,
    readonly child: ChildProcess,
  ) {
    this.log = linesOf(child);
    this.ended = once(child, 'close');
  }

  async request(method: string, path: string, tenant = 'acme', body?: object): Promise<Answer> {
    const response = await fetch(this.origin + path, {
      method,
      headers: { authorization: `Bearer ${tokenOf(tenant)}`, 'content-type': 'application/json' },
      signal: AbortSignal.timeout(REQUEST_MS),
      ...(body && { body: JSON.stringify(body) }),
    });
    return { status: response.status, text: await response.text() };
  }

  async readJson<Body>(path: string): Promise<Body> {
    return JSON.parse((await this.request('GET', path)).text) as Body;
  }
}

export class Shop {
  /** All replicas that were ever started. */
  readonly replicas: Replica[] = [];
  /** The replicas to which the load balancer sends requests. */
  readonly serving: Replica[] = [];
  /** Further variables of the replicas that start from now on. */
  settings: Readonly<Record<string, string>> = {};
  private turn = 0;

  private constructor(
    private readonly folder: string,
    private readonly postgres: PostgresServer,
    private readonly redis: ServerProcess,
    private readonly env: Readonly<Record<string, string>>,
  ) {}

  /** Starts the servers, and no replica yet. */
  static async prepare(
    nest: NestVersion,
    backend: Backend,
    more: Record<string, string> = {},
  ): Promise<Shop> {
    const folder = buildApplication(nest);
    const [postgres, redis] = await Promise.all([PostgresServer.start(), startRedis()]);
    return new Shop(folder, postgres, redis, {
      ...(backend === 'mesh'
        ? await DemoCluster.environment(3)
        : { CLUSTER_NAME: 'shop', CLUSTER_ENGINE: urlOf(postgres.port) }),
      CLUSTER_MANAGEMENT_TOKEN: MANAGEMENT_TOKEN,
      NO_COLOR: '1',
      NODE_ENV: 'production',
      CLUSTER_SCHEDULES_IN_MEMORY: 'true',
      SHOP_DATABASE: urlOf(postgres.port),
      SHOP_REDIS_PORT: String(redis.port),
      SHOP_JOURNAL: join(folder, 'journal'),
      SHOP_JWT_SECRET: JWT_SECRET,
      ...more,
    });
  }

  get urls(): { readonly postgres: string; readonly redis: string } {
    return { postgres: urlOf(this.postgres.port), redis: `redis://127.0.0.1:${this.redis.port}` };
  }

  async addReplicas(count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, () => this.addReplica()));
  }

  /** The load balancer sends no further request. Those under way stay open. */
  async stopReplica(replica: Replica, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.serving.splice(this.serving.indexOf(replica), 1);
    // Once this is answered, the replica has accepted the connections that were opened before.
    await replica.request('GET', '/health/role');
    replica.child.kill(signal);
    await replica.ended;
  }

  nextReplica(): Replica {
    return this.serving[this.turn++ % this.serving.length] as Replica;
  }

  findLeader(): Promise<Replica> {
    return until('a replica leads', async () => {
      const roles = await Promise.all(
        this.serving.map((each) => each.readJson<{ isLeader: boolean }>('/health/role')),
      );
      return this.serving[roles.findIndex(({ isLeader }) => isLeader)];
    });
  }

  readNotes(...types: readonly string[]): Note[] {
    const lines = readFileSync(join(this.folder, 'journal'), 'utf8').split('\n').slice(0, -1);
    const starts = types.map((type) => `{"type":"${type}"`);
    return lines
      .filter((line) => starts.some((start) => line.startsWith(start)))
      .map((line) => JSON.parse(line) as Note);
  }

  async readIds(table: string): Promise<Set<unknown>> {
    return new Set((await execute(this.postgres.port, `select id from ${table}`)).map(({ id }) => id));
  }

  async close(): Promise<void> {
    for (const { child } of this.replicas) child.kill('SIGKILL');
    await Promise.all([
      ...this.replicas.map(({ ended }) => ended),
      this.postgres.close(),
      this.redis.close(),
    ]);
    rmSync(this.folder, { recursive: true });
  }

  private async addReplica(): Promise<void> {
    const port = await freePort();
    const name = `r${this.replicas.length + 1}`;
    const env = { ...this.env, ...this.settings, PORT: String(port), SHOP_REPLICA: name };
    const child = spawn(process.execPath, ['dist/main.js'], { cwd: this.folder, env });
    const replica = new Replica(name, `http://127.0.0.1:${port}`, child);
    this.replicas.push(replica);
    const isReady = async (): Promise<boolean> =>
      replica.log.some((line) => line.includes('successfully started')) &&
      (await replica.request('GET', '/health/ready')).status === 200;
    await until(`${name} is ready`, () => child.exitCode !== null || isReady(), START_MS).catch(
      () => undefined,
    );
    if (child.exitCode !== null || !(await isReady()))
      throw new Error(`${name} did not start:\n${replica.log.join('\n')}`);
    this.serving.push(replica);
  }
}
