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

export class Lan {
  private readonly id = `nc${process.pid.toString(36)}`;
  private readonly nodes: HostNode[] = [];
  private readonly folders: string[] = [];

  private get bridge(): string {
    return `${this.id}-sw`;
  }

  /** `nat`: the first address of every host, in a network of its own, as virtual machines have it. */
  constructor(
    private readonly size: number,
    nat?: string,
  ) {
    ip('netns', 'add', this.bridge);
    for (const name of ['br0', 'br1']) {
      ip(
        '-n',
        this.bridge,
        'link',
        'add',
        name,
        'type',
        'bridge',
        'mcast_snooping',
        '0',
        'forward_delay',
        '0',
      );
      ip('-n', this.bridge, 'link', 'set', name, 'up');
    }
    for (let host = 1; host <= size; host++) {
      const space = this.space(host);
      ip('netns', 'add', space);
      ip('-n', space, 'link', 'set', 'lo', 'up');
      if (nat !== undefined) {
        ip('-n', space, 'link', 'add', 'nat0', 'type', 'bridge');
        ip('-n', space, 'addr', 'add', `${nat}/24`, 'dev', 'nat0');
        ip('-n', space, 'link', 'set', 'nat0', 'up');
      }
      ip(
        '-n',
        space,
        'link',
        'add',
        'eth0',
        'type',
        'veth',
        'peer',
        'name',
        `p${host}`,
        'netns',
        this.bridge,
      );
      ip('-n', this.bridge, 'link', 'set', `p${host}`, 'master', 'br0', 'up');
      ip('-n', space, 'addr', 'add', `${this.addressOf(host)}/24`, 'broadcast', '10.77.0.255', 'dev', 'eth0');
      ip('-n', space, 'link', 'set', 'eth0', 'up');
    }
  }

  /** Starts a node on a host. The default program only reports its events. */
  start(host: number, name: string, env: Readonly<Record<string, string>>, program = PROGRAM): HostNode {
    const child = spawn('ip', ['netns', 'exec', this.space(host), process.execPath, program], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { PATH: process.env['PATH'] ?? '', CLUSTER_NODE_NAME: name, ...env },
    });
    const node = new HostNode(name, child);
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
