/** Each process has a machine of its own in a real network, and finds the others by a real strategy. */
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { areApart, type Sides } from '../story/mesh-story.js';
import type { Launch } from '../story/notes.js';
import type { Setup } from '../story/story.js';
import type { Plug, Wiring } from './wiring.js';

type Variables = Readonly<Record<string, string>>;

/** `Lan` is one. The compiled days can import no file outside of their folder. */
export interface Network {
  addressOf(machine: number): string;
  fork(machine: number, args: readonly string[], env: Variables): ChildProcess;
  filterPackets(cuts: readonly (readonly [number, number])[], lossPercent: number): void;
  breakConnections(machine: number): void;
}

/** It cuts a machine off from one host, or from all. */
interface Cut {
  readonly machine: number;
  readonly host?: number;
}

/** Machine 1 is left to a server. */
const FIRST_MACHINE = 2;
const LOSS_PERCENT = { least: 5, most: 30, msPerPercent: 60 };

export class MeshWiring implements Wiring {
  private readonly folder = mkdtempSync(join(tmpdir(), 'nest-cluster-mesh-'));
  private readonly list = join(this.folder, 'hosts');
  private readonly secret = randomBytes(16).toString('hex');
  /** The host of each machine. A host keeps its disk, but its address only if the story keeps names. */
  private readonly hosts = new Map<number, number>();
  private readonly running = new Set<number>();
  private readonly vanished = new Set<number>();
  private readonly cuts = new Set<Cut>();
  private readonly losses = new Set<{ readonly percent: number }>();
  private readonly timers = new Set<NodeJS.Timeout>();
  private sides: Sides = [];
  private filter = JSON.stringify([[], 0]);
  private isClosed = false;

  /** Each process also gets these variables. */
  constructor(
    private readonly network: Network,
    private readonly env: Variables = {},
  ) {}

  plugIn(program: string, launch: Launch): Plug {
    const { host, pid, story } = launch;
    const machine = FIRST_MACHINE - 1 + (story.setup.keepsNames ? host : pid);
    this.hosts.set(machine, host);
    this.vanished.delete(machine);
    this.running.add(machine);
    this.update();
    const child = this.network.fork(machine, [program, JSON.stringify(launch)], {
      ...this.listVariables(story.setup, host),
      CLUSTER_BIND: this.network.addressOf(machine),
      ...this.env,
    });
    child.once('exit', () => {
      this.running.delete(machine);
      this.update();
    });
    return {
      child: Promise.resolve(child),
      cut: (ms, isSilent) => {
        if (!isSilent) this.network.breakConnections(machine);
        this.impose(this.cuts, { machine }, ms);
      },
      cutLink: (ms, far) => this.impose(this.cuts, { machine, host: far }, ms),
      pull: (how) => {
        if (how !== 'vanish') return;
        this.vanished.add(machine);
        this.update();
        // The kernel would deliver what the process has sent as soon as the machine is back.
        this.network.breakConnections(machine);
      },
    };
  }

  /** Not each kernel can delay packets, so lost ones stand in, which TCP sends again later. */
  slowDown(latencyMs: number, ms: number): void {
    const { least, most, msPerPercent } = LOSS_PERCENT;
    this.impose(this.losses, { percent: Math.min(most, least + Math.round(latencyMs / msPerPercent)) }, ms);
  }

  disturbStorage(): void {
    throw new Error('the disks of a real mesh cannot be disturbed');
  }

  split(sides: Sides): void {
    this.sides = sides;
    this.update();
  }

  async close(): Promise<void> {
    this.isClosed = true;
    for (const timer of this.timers) clearTimeout(timer);
    // A process that has just been killed may still add a file.
    rmSync(this.folder, { recursive: true, maxRetries: 5 });
  }

  private listVariables({ mesh, size, backend }: Setup, host: number): Variables {
    const settings = mesh ?? { strategy: 'file', size };
    const first = Array.from({ length: size }, (_, index) => this.network.addressOf(FIRST_MACHINE + index));
    return {
      ...Object.fromEntries(
        Object.entries(settings).map(([name, value]) => [
          `CLUSTER_${name.replace(/[A-Z]/g, '_$&').toUpperCase()}`,
          String(value),
        ]),
      ),
      CLUSTER_SECRET: this.secret,
      ...(settings.strategy === 'file' && { CLUSTER_HOSTS_FILE: this.list }),
      ...(settings.strategy === 'static' && { CLUSTER_HOSTS: first.join() }),
      ...(backend === 'disks' && { CLUSTER_STORE_DIRECTORY: join(this.folder, `disk-${host}`) }),
    };
  }

  private impose<Fault>(faults: Set<Fault>, fault: Fault, ms: number): void {
    faults.add(fault);
    this.update();
    const lift = (): void => {
      faults.delete(fault);
      this.update();
    };
    this.timers.add(setTimeout(lift, ms));
  }

  /** Brings the list of discovery and the filter of the network up to date. */
  private update(): void {
    if (this.isClosed) return;
    const addresses = [...this.running].map((machine) => this.network.addressOf(machine));
    writeFileSync(`${this.list}.next`, JSON.stringify(addresses));
    renameSync(`${this.list}.next`, this.list);
    const machines = [...this.hosts.keys()];
    const cuts = machines.flatMap((one) =>
      machines
        .filter((other) => one < other && (this.isCut(one, other) || this.isCut(other, one)))
        .map((other) => [one, other] as const),
    );
    const lossPercent = Math.max(0, ...[...this.losses].map(({ percent }) => percent));
    const filter = JSON.stringify([cuts, lossPercent]);
    if (filter !== this.filter) this.network.filterPackets(cuts, lossPercent);
    this.filter = filter;
  }

  private isCut(one: number, other: number): boolean {
    const [near = 0, far = 0] = [this.hosts.get(one), this.hosts.get(other)];
    return (
      this.vanished.has(one) ||
      areApart(this.sides, near, far) ||
      [...this.cuts].some(({ machine, host = far }) => machine === one && host === far)
    );
  }
}
