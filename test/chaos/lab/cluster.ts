/**
 * The processes of one cluster on the hosts of a network. They must be started and ended through this class.
 */
import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Recorder } from '../history/recorder.js';
import type { Profile } from '../history/records.js';
import { TOKEN } from '../clients/http.js';
import { now, until } from '../until.js';
import { NodeProcess } from './node-process.js';
import { ALL_OPEN, together, type LinkState } from './links.js';
import type { Network } from './network.js';

const CONTROL_PORT = 45_893;
const LISTENS_WITHIN_MS = 60_000;

export interface ClusterSettings {
  readonly profile: Profile;
  /** Path of the program that nodes run. */
  readonly main: string;
  /** Folder for logs, clocks and the history. */
  readonly folder: string;
  /** Environment variables of a host that override the profile. */
  readonly env?: ((host: number) => Readonly<Record<string, string>>) | undefined;
}

export class ChaosCluster {
  /** Called for each new process. */
  readonly watchers: ((node: NodeProcess) => void)[] = [];
  private readonly nodes = new Map<number, NodeProcess>();
  private readonly counts = new Map<number, number>();
  private readonly faults = new Map<symbol, LinkState>();
  private readonly secret = Math.random().toString(36).repeat(3);

  constructor(
    readonly network: Network,
    readonly settings: ClusterSettings,
    readonly recorder: Recorder,
  ) {
    this.change();
  }

  get hosts(): readonly number[] {
    return Array.from({ length: this.settings.profile.hosts }, (_, index) => index + 1);
  }

  get majority(): number {
    return Math.floor(this.settings.profile.hosts / 2) + 1;
  }

  /** Running processes that were not asked to end. */
  running(hosts: readonly number[] = this.hosts): NodeProcess[] {
    return hosts.flatMap((host) => {
      const node = this.nodes.get(host);
      return node !== undefined && !node.isEnding ? [node] : [];
    });
  }

  on(host: number): NodeProcess | undefined {
    return this.running([host])[0];
  }

  /** True if this host has a process, even one that is about to end. */
  isTaken(host: number): boolean {
    return this.nodes.get(host)?.isRunning === true;
  }

  /** @param isRenamed uses a new name, as if the name contained the process id */
  start(host: number, isRenamed = false): NodeProcess {
    const count = (this.counts.get(host) ?? 0) + 1;
    this.counts.set(host, count);
    if (this.settings.profile.disk) mkdirSync(this.directoryOf(host), { recursive: true });
    const name = isRenamed ? `n${host}-${count}@chaos` : `n${host}@chaos`;
    const node = new NodeProcess(
      {
        id: `${host}.${count}`,
        host,
        name,
        space: this.network.space(host),
        control: this.network.controlOf(host),
        env: this.environment(host),
        main: this.settings.main,
        folder: this.settings.folder,
      },
      this.recorder,
    );
    this.nodes.set(host, node);
    for (const watcher of this.watchers) watcher(node);
    return node;
  }

  async listening(node: NodeProcess): Promise<void> {
    await until(`${node.id} listens`, LISTENS_WITHIN_MS, () => node.isListening || node.isEnding);
  }

  /** The new process starts after the old one is gone. */
  async restart(host: number, signal: 'SIGKILL' | 'SIGTERM', isRenamed = false): Promise<NodeProcess> {
    await this.nodes.get(host)?.end(signal);
    // Another fault may have started a process already.
    const node = this.on(host) ?? this.start(host, isRenamed);
    await this.listening(node);
    return node;
  }

  directoryOf(host: number): string {
    return resolve(this.settings.folder, `disk-${host}`);
  }

  /** Kills the process, acts while the host has none, and starts another. */
  async whileDown(host: number, act: () => void): Promise<void> {
    while (this.isTaken(host)) await this.nodes.get(host)?.end('SIGKILL');
    act();
    await this.listening(this.start(host));
  }

  /** Changes the state of the network until the returned function is called. */
  addFault(state: LinkState): () => void {
    const key = Symbol('faults');
    this.faults.set(key, state);
    this.change();
    return () => {
      if (this.faults.delete(key)) this.change();
    };
  }

  endFaults(): void {
    this.faults.clear();
    this.change();
  }

  async close(): Promise<void> {
    await Promise.all([...this.nodes.values()].map((node) => node.end('SIGKILL')));
  }

  private change(): void {
    const state = this.faults.size === 0 ? ALL_OPEN : together([...this.faults.values()]);
    const t0 = now();
    this.network.apply(state);
    this.recorder.add({
      type: 'links',
      t0,
      t1: now(),
      cut: state.cut,
      lossy: state.lossy.map(([way]) => way),
    });
  }

  private environment(host: number): Record<string, string> {
    const { profile, env } = this.settings;
    const address = this.network.addressOf(host);
    const named = {
      CLUSTER_STRATEGY: 'static',
      CLUSTER_HOSTS: this.hosts.map((other) => `${this.network.addressOf(other)}:${CONTROL_PORT}`).join(','),
      CLUSTER_ADVERTISE: address,
    };
    const found = { CLUSTER_STRATEGY: 'gossip', CLUSTER_GOSSIP_INTERFACE: 'eth0' };
    return {
      CLUSTER_NAME: 'chaos',
      // With a secret, an application with jobs refuses to start without known voters (L16).
      ...(profile.voters === 'none' ? { CLUSTER_INSECURE: 'true' } : { CLUSTER_SECRET: this.secret }),
      CLUSTER_BIND: address,
      CLUSTER_DISCOVERY_INTERVAL_MS: '1000',
      CLUSTER_MANAGEMENT_TOKEN: TOKEN,
      CLUSTER_RECOVERY: profile.recovery,
      CLUSTER_MINORITY: profile.minority,
      ...(profile.voters === 'named' ? named : found),
      ...(profile.voters === 'size' ? { CLUSTER_SIZE: String(profile.hosts) } : {}),
      ...(profile.disk === 'on' ? { CLUSTER_STORE_DIRECTORY: this.directoryOf(host) } : {}),
      ...env?.(host),
    };
  }
}
