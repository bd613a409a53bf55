/**
 * Runs the service `app` of a Compose file without Docker. Each replica has its own process ids, root directory, host name
 * and network. Requires what `Lan` requires.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseEnv } from 'node:util';
import { loadYaml } from '@kubernetes/client-node';
import { Lan } from './lan.js';
import { linesOf } from './lines.js';
import { until } from './until.js';

const GRACE_MS = 30_000;
const ENDED_BY_SIGTERM = 143;
const HOSTS = 16;
const PROJECT = 'shop';
/** The host of the DNS server and of clients. */
const GATEWAY = 1;
const KEYS = [
  'image',
  'working_dir',
  'command',
  'init',
  'stop_grace_period',
  'volumes',
  'ports',
  'deploy',
  'environment',
];

/** Answers for `app` on the project's network with the names of the files in a folder, and a time to live of 600 s. `DnsServer` is outside the LAN. */
const DNS = `const socket = require('node:dgram').createSocket('udp4');
const name = ['app', '${PROJECT}_default'].flatMap((label) => [label.length, ...Buffer.from(label)]);
socket.on('message', (query, from) => {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const isApp = question.equals(Buffer.from([...name, 0, 0, 1, 0, 1]));
  const addresses = isApp ? require('node:fs').readdirSync(process.env.RUNNING) : [];
  const head = [query[0], query[1], 0x81, 0x80, 0, 1, 0, addresses.length, 0, 0, 0, 0];
  const records = addresses.flatMap((each) => [0xc0, 12, 0, 1, 0, 1, 0, 0, 2, 88, 0, 4, ...each.split('.')]);
  socket.send(Buffer.from([...head, ...question, ...records]), from.port, from.address);
}).bind(53, () => console.log('listens'));`;

interface Service {
  readonly working_dir: string;
  readonly command: string;
  readonly init: boolean;
  readonly volumes: readonly string[];
  readonly ports: readonly string[];
  readonly deploy: { readonly replicas: number };
  readonly environment: Readonly<Record<string, string | number>>;
}

export interface Container {
  readonly host: number;
  readonly name: string;
  readonly child: ChildProcess;
  readonly ended: Promise<unknown>;
  readonly log: readonly string[];
}

export class ComposeService {
  /** All starts so far. */
  readonly history: Container[] = [];
  private readonly service: Service;
  private readonly lan: Lan;
  private lastHost = GATEWAY;

  /** `image`: a folder with `bin/node`. `state`: a new folder for volumes and root directories. */
  constructor(
    private readonly file: string,
    private readonly image: string,
    private readonly state: string,
  ) {
    this.service = loadYaml<{ services: { app: Service } }>(readFileSync(file, 'utf8')).services.app;
    // Any other key would have no effect here.
    assert.deepEqual(Object.keys(this.service), KEYS);
    mkdirSync(join(state, 'running'), { recursive: true });
    this.lan = new Lan(HOSTS);
  }

  get running(): Container[] {
    return this.history.filter(({ child }) => child.exitCode === null && child.signalCode === null);
  }

  async startDns(): Promise<void> {
    const program = join(this.state, 'dns.cjs');
    writeFileSync(program, DNS);
    const { log } = this.lan.start(GATEWAY, 'dns', { RUNNING: join(this.state, 'running') }, program);
    await until('the DNS server listens', () => log.includes('listens'));
  }

  /** Starts replicas with new names and addresses. */
  up(): void {
    for (let count = 0; count < this.service.deploy.replicas; count++)
      this.start({ host: ++this.lastHost, name: randomBytes(6).toString('hex') });
  }

  start({ host, name }: Pick<Container, 'host' | 'name'>): void {
    const record = join(this.state, 'running', this.lan.addressOf(host));
    const unshare = ['unshare', '--mount', '--uts', '--pid', '--kill-child'];
    const args = ['netns', 'exec', this.lan.space(host), ...unshare, 'sh', '-ec', this.script(host, name)];
    writeFileSync(record, '');
    const child = spawn('ip', args, { cwd: this.state, env: this.environment() });
    const ended = once(child, 'close').then(() => rmSync(record));
    this.history.push({ host, name, child, ended, log: linesOf(child) });
  }

  /** Fails unless the replica ends by itself within the grace period. */
  async stop(container: Container): Promise<void> {
    signal(container.child.pid, 'SIGTERM');
    const timer = setTimeout(() => signal(container.child.pid, 'SIGKILL'), GRACE_MS);
    await container.ended;
    clearTimeout(timer);
    assert.equal(container.child.exitCode, this.service.init ? ENDED_BY_SIGTERM : 0);
  }

  async kill(): Promise<void> {
    const { running } = this;
    for (const container of running) signal(container.child.pid, 'SIGKILL');
    await Promise.all(running.map(({ ended }) => ended));
  }

  /** Sends a request to the port that the file publishes. */
  get({ host }: Container, path: string): unknown {
    const url = `http://${this.lan.addressOf(host)}:${this.service.ports[0]}${path}`;
    const curl = ['curl', '--silent', '--max-time', '30', '--noproxy', '*', url];
    return JSON.parse(execFileSync('ip', ['netns', 'exec', this.lan.space(GATEWAY), ...curl]).toString());
  }

  async close(): Promise<void> {
    for (const { child } of this.running) child.kill('SIGKILL');
    await Promise.all(this.history.map(({ ended }) => ended));
    await this.lan.close();
  }

  /** Variables come from `.env` alone, as in a new shell. */
  private environment(): Record<string, string> {
    const saved = parseEnv(readFileSync(join(dirname(this.file), '.env'), 'utf8')) as NodeJS.Dict<string>;
    const env: Record<string, string> = { PATH: '/image/bin:/usr/sbin:/usr/bin:/sbin:/bin', NO_COLOR: '1' };
    for (const [key, value] of Object.entries(this.service.environment))
      env[key] = `${value}`
        .replace('${COMPOSE_PROJECT_NAME}', PROJECT)
        .replace(/\$\{(\w+):\?.*\}/u, (_, name: string) => saved[name] ?? '');
    return env;
  }

  /** With `init`, the shell stays process 1. */
  private script(host: number, name: string): string {
    const gateway = this.lan.addressOf(GATEWAY);
    const libraries = ['/lib', '/lib64'].filter(existsSync).map((path) => `${path}:${path}:ro`);
    const mounts = [...libraries, `${this.image}:/image:ro`, ...this.service.volumes].map((volume) => {
      const [source, target, mode = 'rw'] = volume.split(':');
      const paths = `'${source === '.' ? dirname(this.file) : source}' ${name}${target}`;
      return `mkdir -p ${paths}; mount --bind -o ${mode} ${paths}`;
    });
    return `${mounts.join('\n')}
      cd ${name}; mkdir -p dev etc proc tmp; touch dev/null
      mount --bind /dev/null dev/null; mount -t proc proc proc
      hostname ${name}; ip route replace default via ${gateway}
      printf '127.0.0.1 localhost\\n${this.lan.addressOf(host)} ${name}\\n' > etc/hosts
      printf 'nameserver ${gateway}\\noptions ndots:0\\n' > etc/resolv.conf
      ${this.service.init ? '' : 'exec'} unshare --root=. --wd=${this.service.working_dir} ${this.service.command}
      exit`;
  }
}

/** Signals the last descendant, because neither `unshare` nor the shell passes a signal on. */
function signal(pid: number | undefined, name: NodeJS.Signals): void {
  if (pid === undefined) return;
  const child = Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'));
  if (child > 0) signal(child, name);
  else process.kill(pid, name);
}
