/** Processes of `deploy-node.mjs` that a file lists, as a platform starts and stops them, and all that they have acknowledged. */
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Lan } from './lan.js';
import { linesOf } from './lines.js';
import { StoreDriver } from './store-driver.js';
import { until } from './until.js';

export const DEPLOY_NODE = join(__dirname, 'deploy-node.mjs');

type Variables = Readonly<Record<string, string>>;

/** Where the processes run. Hosts are numbered from 1. */
export interface Hosts {
  addressOf(host: number): string;
  start(host: number, name: string, env: Variables): ChildProcess;
}

interface State {
  readonly isReady: boolean;
  readonly isLeader: boolean;
  readonly missing: readonly string[];
  readonly warnings: readonly string[];
}

interface Held {
  readonly token: number;
  readonly from: number;
  readonly until: number;
}

export function hostsOf(lan: Lan): Hosts {
  return {
    addressOf: (host) => lan.addressOf(host),
    start: (host, name, env) => lan.start(host, name, env, DEPLOY_NODE).process,
  };
}

export class Deployment {
  /** Causes of the reported losses. */
  readonly losses = new Set<string>();
  private readonly running = new Map<
    number,
    { readonly driver: StoreDriver; readonly log: readonly string[] }
  >();
  private readonly acked: string[] = [];
  private readonly ticks: string[] = [];
  private readonly held: Held[] = [];
  private readonly folder = mkdtempSync(join(tmpdir(), 'nest-cluster-deploy-'));
  private readonly file = join(this.folder, 'hosts');
  private readonly secret = randomBytes(16).toString('hex');
  private count = 0;

  constructor(
    private readonly hosts: Hosts,
    private readonly env: Variables,
  ) {}

  /** Each process has a new name. */
  start(...hosts: readonly number[]): void {
    this.list([...this.running.keys(), ...hosts]);
    const env = {
      CLUSTER_SECRET: this.secret,
      CLUSTER_STRATEGY: 'file',
      CLUSTER_HOSTS_FILE: this.file,
      ...this.env,
    };
    for (const host of hosts) {
      const child = this.hosts.start(host, `n${++this.count}`, env);
      this.running.set(host, { driver: new StoreDriver(child), log: linesOf(child) });
      child.on(
        'message',
        ({
          acked,
          tick,
          loss,
          held,
        }: Partial<Record<'acked' | 'tick' | 'loss', string> & { held: Held }>) => {
          if (acked) this.acked.push(acked);
          if (tick) this.ticks.push(tick);
          if (loss) this.losses.add(loss);
          if (held) this.held.push(held);
        },
      );
    }
  }

  /** Starts them, and waits until they are ready. */
  async add(...hosts: readonly number[]): Promise<void> {
    this.start(...hosts);
    for (const host of hosts) await this.until(host, 'is ready', ({ isReady }) => isReady);
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL', ...hosts: readonly number[]): Promise<void> {
    const children = hosts.map((host) => this.node(host).process);
    await Promise.all(children.map(async (child) => child.kill(signal) && once(child, 'exit')));
    for (const host of hosts) this.running.delete(host);
    this.list([...this.running.keys()]);
  }

  node(host: number): StoreDriver {
    const node = this.running.get(host);
    if (node === undefined) throw new Error(`no node runs on host ${host}`);
    return node.driver;
  }

  async until(host: number, what: string, holds: (state: State) => boolean): Promise<State> {
    const matching = async (): Promise<State | false> => {
      const state = await this.node(host).ask<State>('state');
      return holds(state) && state;
    };
    return until(`the node on host ${host} ${what}`, matching).catch((cause: unknown) => {
      const logs = [...this.running].map(([at, { log }]) => `host ${at}:\n${log.slice(-15).join('\n')}`);
      throw new Error(`${String(cause)}\n${logs.join('\n')}`, { cause });
    });
  }

  /** Waits until all kinds of work succeed again, and expects that nothing was lost or done twice. */
  async verify(): Promise<void> {
    const [ticks, locks] = [this.ticks.length, this.held.length];
    for (const [host, { driver }] of this.running) {
      const before = driver.acked.length;
      const writes = (kind: string): boolean =>
        driver.acked.slice(before).some((key) => key.startsWith(kind));
      await this.until(
        host,
        'works',
        ({ isReady }) =>
          isReady &&
          writes('own') &&
          writes('plain') &&
          this.ticks.length > ticks &&
          this.held.length > locks,
      );
    }
    const acked = [...this.acked];
    for (const { driver } of this.running.values())
      await until('nothing is lost', async () => {
        none('lost', await driver.ask('lacks', acked));
        return true;
      });
    none(
      'done twice',
      [...acked, ...this.ticks].sort().filter((one, at, all) => one === all[at - 1]),
    );
    const held = this.held.toSorted((one, other) => one.from - other.from);
    none(
      'locks that overlap, or have an earlier token',
      held.filter(
        ({ from, token }, at) => from < (held[at - 1]?.until ?? 0) || token <= (held[at - 1]?.token ?? 0),
      ),
    );
  }

  async close(): Promise<void> {
    await Promise.all([...this.running.values()].map(({ driver }) => driver.end()));
    rmSync(this.folder, { recursive: true });
  }

  private list(hosts: readonly number[]): void {
    writeFileSync(`${this.file}.next`, hosts.map((host) => this.hosts.addressOf(host)).join('\n'));
    renameSync(`${this.file}.next`, this.file);
  }
}

function none(what: string, found: readonly unknown[]): void {
  if (found.length > 0) throw new Error(`${what}: ${JSON.stringify(found)}`);
}
