/** Processes of `deploy-node.mjs` that a file lists, as a platform starts and stops them, and all that they have acknowledged. */
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linesOf } from './lines.js';
import { ProcessDriver } from './process-driver.js';
import { until } from './until.js';

type Variables = Readonly<Record<string, string>>;

/** Where the processes run. Hosts are numbered from 1. */
export interface Hosts {
  addressOf(host: number): string;
  start(host: number, name: string, env: Variables): ChildProcess;
}

export interface State {
  readonly isReady: boolean;
  readonly isLeader: boolean;
  readonly ranAt: number;
  readonly missing: readonly string[];
  readonly warnings: readonly string[];
}

interface Held {
  readonly token: number;
  readonly from: number;
  readonly until: number;
}

export class Deployment {
  /** Causes of the reported losses. */
  readonly losses = new Set<string>();
  /** Discovery still lists these hosts, although their nodes have ended. */
  readonly stale = new Set<number>();
  /** Discovery has no answer for the nodes on these hosts. */
  readonly unanswered = new Set<number>();
  private readonly running = new Map<
    number,
    { readonly driver: ProcessDriver; readonly log: readonly string[] }
  >();
  private acked: string[] = [];
  private ticks: string[] = [];
  /** The keys that all nodes had at the last check, and the last run of the manual job that they knew. */
  private verified = new Set<string>();
  private ranAt = 0;
  private readonly held: Held[] = [];
  private readonly folder = mkdtempSync(join(tmpdir(), 'nest-cluster-deploy-'));
  private readonly secret = randomBytes(16).toString('hex');
  private count = 0;

  constructor(
    private readonly hosts: Hosts,
    private readonly env: Variables,
  ) {}

  /** The hosts on which a node runs, oldest first. */
  get up(): number[] {
    return [...this.running.keys()];
  }

  get acknowledged(): number {
    return this.acked.length;
  }

  /** Each process has a new name. */
  start(...hosts: readonly number[]): void {
    this.list([...this.running.keys(), ...hosts]);
    const env = {
      CLUSTER_SECRET: this.secret,
      CLUSTER_STRATEGY: 'file',
      ...this.env,
    };
    for (const host of hosts) {
      const child = this.hosts.start(host, `n${++this.count}`, {
        ...env,
        CLUSTER_HOSTS_FILE: this.fileOf(host),
      });
      this.running.set(host, { driver: new ProcessDriver(child), log: linesOf(child) });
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
    this.list();
  }

  node(host: number): ProcessDriver {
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

  /**
   * Waits until all kinds of work succeed again, and expects that nothing was lost or done twice. With `mayLose`, a reported loss
   * excuses what was acknowledged since the last check.
   */
  async verify(mayLose = false): Promise<void> {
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
    if (mayLose && this.losses.size > 0) await this.excuse();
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
    this.verified = new Set(acked);
    await this.verifyJob();
  }

  async close(): Promise<void> {
    await Promise.all([...this.running.values()].map(({ driver }) => driver.end()));
    rmSync(this.folder, { recursive: true });
  }

  /** Updates the answers of discovery. */
  list(hosts: readonly number[] = this.up): void {
    const text = [...new Set([...hosts, ...this.stale])].map((host) => this.hosts.addressOf(host)).join('\n');
    for (const host of hosts) {
      const file = this.fileOf(host);
      writeFileSync(`${file}.next`, text);
      if (this.unanswered.has(host)) rmSync(file, { force: true });
      else renameSync(`${file}.next`, file);
    }
  }

  private fileOf(host: number): string {
    return join(this.folder, `hosts-${host}`);
  }

  private async excuse(): Promise<void> {
    const recent = this.acked.filter((key) => !this.verified.has(key));
    const gone = new Set(await this.node(this.up[0] ?? 0).ask<string[]>('lacks', recent));
    this.acked = [...new Set(this.acked)].filter((key) => !gone.has(key));
    this.ticks = [...new Set(this.ticks)];
  }

  /** The next tick would hide a lost record, so this job runs only at each check. */
  private async verifyJob(): Promise<void> {
    const { up, ranAt: before } = this;
    for (const host of up)
      await this.until(host, 'has the record of the job', ({ ranAt }) => ranAt >= before);
    await until('the job is requested', () =>
      this.node(up[0] ?? 0)
        .ask('run')
        .then(() => true),
    );
    for (const host of up)
      this.ranAt = (await this.until(host, 'knows the next run', ({ ranAt }) => ranAt > before)).ranAt;
  }
}

function none(what: string, found: readonly unknown[]): void {
  if (found.length > 0) throw new Error(`${what}: ${JSON.stringify(found)}`);
}
