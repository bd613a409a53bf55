/**
 * Several hosts on one machine: network namespaces on a bridge in a separate namespace, so no real interface
 * is touched. Cables can be unplugged, the bridge can be split, and single links can be cut. Requires root,
 * iproute2 and nftables.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linesOf } from './lines.js';
import { programAt } from './program-at.js';
import { until } from './until.js';

const PROGRAM = programAt(join(__dirname, '../programs/host-node.mjs'));
/** Lengths of the IP and TCP headers, in bytes. TCP counts its length in words of four bytes. */
const IP_HEADER_BYTES = 20;
const TCP_HEADER_WORDS = [5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15] as const;

export interface Heard {
  readonly at: number;
  readonly type: string;
  readonly node: string | null;
  readonly reason?: string;
  readonly state?: string;
  readonly address?: string;
}

function ip(...args: string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'pipe', 'pipe'] });
}

export class HostNode {
  readonly heard: Heard[] = [];
  readonly log: readonly string[];

  constructor(
    readonly name: string,
    readonly process: ChildProcess,
  ) {
    process.on('message', (message) => this.heard.push(message as Heard));
    this.log = linesOf(process);
  }

  /** The first matching event at or after `since`. */
  hears(what: string, since: number, matches: (heard: Heard) => boolean): Promise<Heard> {
    return until(`${this.name} hears ${what}`, () => {
      if (this.process.exitCode !== null) throw new Error(`${this.name} ended:\n${this.log.join('\n')}`);
      return this.heard.find((heard) => heard.at >= since && matches(heard));
    });
  }

  async end(): Promise<void> {
    if (this.process.exitCode !== null || this.process.signalCode !== null) return;
    const gone = new Promise((resolve) => this.process.once('exit', resolve));
    this.process.kill('SIGKILL');
    await gone;
  }
}

/** Runs several commands of `ip` in one process. */
function ipInside(space: string, ...commands: string[]): void {
  execFileSync('ip', ['-n', space, '-batch', '-'], { input: commands.join('\n'), stdio: 'pipe' });
}

export class Lan {
  private static count = 0;
  private readonly id = `nc${process.pid.toString(36)}.${++Lan.count}`;
  private size = 0;
  private readonly nodes: HostNode[] = [];
  private readonly folders: string[] = [];

  private get bridge(): string {
    return `${this.id}-sw`;
  }

  /** `nat`: the first address of every host, in a network of its own, as virtual machines have it. */
  constructor(
    size: number,
    private readonly nat?: string,
  ) {
    ip('netns', 'add', this.bridge);
    ipInside(
      this.bridge,
      ...['br0', 'br1'].map((name) => `link add ${name} up type bridge mcast_snooping 0 forward_delay 0`),
    );
    this.addHosts(size);
  }

  /** Adds the hosts that are missing up to this one. */
  addHosts(last: number): void {
    const { bridge, nat } = this;
    while (this.size < last) {
      const host = ++this.size;
      ip('netns', 'add', this.space(host));
      ipInside(
        this.space(host),
        'link set lo up',
        ...(nat ? ['link add nat0 type bridge', `addr add ${nat}/24 dev nat0`, 'link set nat0 up'] : []),
        `link add eth0 type veth peer name p${host} netns ${bridge}`,
        `addr add ${this.addressOf(host)}/24 broadcast 10.77.0.255 dev eth0`,
        'link set eth0 up',
      );
      ipInside(bridge, `link set p${host} master br0 up`);
    }
  }

  /** Runs Node on a host, with a channel for messages and no output. */
  fork(host: number, args: readonly string[], env: Readonly<Record<string, string>>): ChildProcess {
    this.addHosts(host);
    return this.spawnNode(host, args, env, 'ignore');
  }

  /** Starts a node on a host. The default program only reports its events. */
  start(host: number, name: string, env: Readonly<Record<string, string>>, program = PROGRAM): HostNode {
    const node = new HostNode(
      name,
      this.spawnNode(host, [program], { CLUSTER_NODE_NAME: name, ...env }, 'pipe'),
    );
    this.nodes.push(node);
    return node;
  }

  /** Unplugs the cable of a host: all packets are lost silently. */
  unplug(host: number): void {
    ip('-n', this.bridge, 'link', 'set', `p${host}`, 'down');
  }

  plug(host: number): void {
    ip('-n', this.bridge, 'link', 'set', `p${host}`, 'up');
  }

  /** Changes the address of the host, as after a new DHCP lease. */
  readdress(host: number, address: string): void {
    const space = this.space(host);
    ip('-n', space, 'addr', 'flush', 'dev', 'eth0');
    ip('-n', space, 'addr', 'add', `${address}/24`, 'broadcast', '10.77.0.255', 'dev', 'eth0');
  }

  /** Only IPv6 connects the hosts. With `keepsIpv4`, each also has a separate IPv4 network of its own. */
  useIpv6(keepsIpv4: boolean): void {
    for (let host = 1; host <= this.size; host++) {
      const space = this.space(host);
      ip('-n', space, '-4', 'addr', 'flush', 'dev', 'eth0');
      ip('-n', space, 'addr', 'add', `${this.ipv6Of(host)}/64`, 'dev', 'eth0', 'nodad');
      if (!keepsIpv4) continue;
      ip('-n', space, 'link', 'add', 'own0', 'type', 'bridge');
      ip('-n', space, 'addr', 'add', `10.${host}.0.1/24`, 'dev', 'own0');
      ip('-n', space, 'link', 'set', 'own0', 'up');
    }
  }

  /** Separates these hosts from all others. */
  split(hosts: readonly number[]): void {
    for (const host of hosts) ip('-n', this.bridge, 'link', 'set', `p${host}`, 'master', 'br1');
  }

  /** Cuts the connection between two hosts. Both still reach all others. */
  cutLink(a: number, b: number): void {
    this.drop(a, `ip saddr ${this.addressOf(b)}`);
    this.drop(b, `ip saddr ${this.addressOf(a)}`);
  }

  /**
   * Drops all packets with data from `from` to `to`. Packets without data keep the TCP connection open, so
   * `from` still receives data from `to`. Similar to a path that drops packets above a certain size.
   */
  muffle(from: number, to: number): void {
    for (const words of TCP_HEADER_WORDS) {
      const bare = IP_HEADER_BYTES + 4 * words;
      this.drop(to, `ip saddr ${this.addressOf(from)} tcp doff ${words} ip length > ${bare}`);
    }
  }

  /** The bridge drops all packets between these pairs of hosts, and a share of the others. Each call replaces the last one. */
  filterPackets(cuts: readonly (readonly [number, number])[], lossPercent: number): void {
    const ways = cuts.flatMap(([a, b]) => [`"p${a}" . "p${b}"`, `"p${b}" . "p${a}"`]);
    const rules = [
      'flush ruleset',
      'add table bridge cuts',
      'add chain bridge cuts passing { type filter hook forward priority 0 ; }',
      ...(ways.length > 0 ? [`add rule bridge cuts passing iifname . oifname { ${ways.join()} } drop`] : []),
      ...(lossPercent > 0
        ? [`add rule bridge cuts passing numgen random mod 100 < ${lossPercent} drop`]
        : []),
    ];
    ip('netns', 'exec', this.bridge, 'nft', rules.join(';'));
  }

  /** Resets the TCP connections of a host. */
  breakConnections(host: number): void {
    ip('netns', 'exec', this.space(host), 'ss', '--kill', '--tcp', 'state', 'established');
  }

  /** Repairs all links. */
  mendLinks(): void {
    for (let host = 1; host <= this.size; host++) this.nft(host, 'flush', 'ruleset');
  }

  /** Creates a script that runs a program on this host with any arguments. */
  launcher(host: number, program: string): string {
    const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-lan-'));
    this.folders.push(folder);
    const path = join(folder, 'launch');
    writeFileSync(path, `#!/bin/sh\nexec ip netns exec ${this.space(host)} ${program} "$@"\n`, {
      mode: 0o755,
    });
    return path;
  }

  addressOf(host: number): string {
    return `10.77.0.${host}`;
  }

  ipv6Of(host: number): string {
    return `fd00:77::${host}`;
  }

  heal(): void {
    for (let host = 1; host <= this.size; host++)
      ip('-n', this.bridge, 'link', 'set', `p${host}`, 'master', 'br0');
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.end()));
    for (let host = 1; host <= this.size; host++) ip('netns', 'del', this.space(host));
    ip('netns', 'del', this.bridge);
    for (const folder of this.folders) rmSync(folder, { recursive: true });
  }

  private spawnNode(
    host: number,
    args: readonly string[],
    env: Readonly<Record<string, string>>,
    output: 'pipe' | 'ignore',
  ): ChildProcess {
    return spawn('ip', ['netns', 'exec', this.space(host), process.execPath, ...args], {
      stdio: ['ignore', output, output, 'ipc'],
      env: { PATH: process.env['PATH'] ?? '', ...env },
    });
  }

  /** Drops on arrival. If the sending kernel dropped them, the sender would notice. */
  private drop(host: number, packets: string): void {
    this.nft(host, 'add table ip cuts');
    this.nft(host, 'add chain ip cuts arriving { type filter hook input priority 0 ; }');
    this.nft(host, `add rule ip cuts arriving ${packets} drop`);
  }

  private nft(host: number, ...command: string[]): void {
    ip('netns', 'exec', this.space(host), 'nft', ...command);
  }

  /** The network namespace of a host. */
  space(host: number): string {
    return `${this.id}-${host}`;
  }
}
