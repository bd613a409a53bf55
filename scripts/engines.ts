// Starts a server for `npm start -- --engine redis`, from a program on the PATH. It ends with this process.
import {
  spawn,
  spawnSync,
  type ChildProcess,
  type SpawnSyncOptions,
  type SpawnSyncReturns,
} from 'node:child_process';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { freePort } from './free-port.ts';

interface Engine {
  readonly program: string;
  readonly prepare?: (folder: string, user: SpawnSyncOptions) => SpawnSyncReturns<string>;
  readonly args: (port: number, folder: string, peers: number) => string[];
  readonly url: (port: number) => string;
}

const RETRY_MS = 50;
const START_MS = 30_000;
/** PostgreSQL refuses to run as root. */
const NOBODY = 65_534;
const isRoot = process.getuid?.() === 0;
/** Debian and Ubuntu keep the programs of PostgreSQL off the PATH. */
const DEBIAN = '/usr/lib/postgresql';
const FOLDERS = existsSync(DEBIAN) ? readdirSync(DEBIAN).map((version) => join(DEBIAN, version, 'bin')) : [];
/** `ci-packages.sh` installs etcd and NATS here. */
const INSTALLED = ['/usr/local/kubebuilder/bin', '/usr/local/nats'];
export const SERVER_ENV = {
  ...process.env,
  PATH: [process.env.PATH, ...FOLDERS, ...INSTALLED].join(delimiter),
};

const ENGINES: Readonly<Record<string, Engine>> = {
  etcd: {
    program: 'etcd',
    args: (port, folder, peers) => [
      `--data-dir=${folder}/data`,
      `--listen-client-urls=http://127.0.0.1:${port}`,
      `--advertise-client-urls=http://127.0.0.1:${port}`,
      `--listen-peer-urls=http://127.0.0.1:${peers}`,
      `--initial-advertise-peer-urls=http://127.0.0.1:${peers}`,
      `--initial-cluster=default=http://127.0.0.1:${peers}`,
    ],
    url: (port) => `etcd://127.0.0.1:${port}`,
  },
  nats: {
    program: 'nats-server',
    args: (port, folder) => ['-a', '127.0.0.1', '-p', String(port), '-js', '-sd', folder],
    url: (port) => `nats://127.0.0.1:${port}`,
  },
  postgres: {
    program: 'postgres',
    prepare: (folder, user) =>
      spawnSync('initdb', ['-D', folder, '-U', 'postgres', '-A', 'trust'], { ...user, encoding: 'utf8' }),
    args: (port, folder) => ['-D', folder, '-p', String(port), '-h', '127.0.0.1', '-k', folder, '-N', '320'],
    url: (port) => `postgres://postgres@127.0.0.1:${port}/postgres`,
  },
  redis: {
    program: 'redis-server',
    args: (port, folder) => ['--port', String(port), '--bind', '127.0.0.1', '--dir', folder, '--save', ''],
    url: (port) => `redis://127.0.0.1:${port}`,
  },
};

export const ENGINE_NAMES = Object.keys(ENGINES);

/** Returns the URL and the process of the server. Rejects if it cannot be started. */
export async function startEngine(name: string): Promise<{ url: string; child: ChildProcess }> {
  const engine = ENGINES[name];
  if (engine === undefined) throw new Error(`There is no engine ${name}.`);
  const { program, prepare, args, url } = engine;
  const folder = mkdtempSync(join(tmpdir(), `demo-${name}-`));
  const user = isRoot && prepare ? { uid: NOBODY, gid: NOBODY } : {};
  if (user.uid !== undefined) chownSync(folder, NOBODY, NOBODY);
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  const prepared = prepare?.(folder, { ...user, cwd: folder, env: SERVER_ENV });
  if (prepared?.error) throw new Error(missing(name, 'initdb'));
  if (prepared?.status) throw new Error(`initdb failed: ${prepared.stderr}`);
  const port = await freePort();
  const child = spawn(program, args(port, folder, await freePort()), {
    ...user,
    cwd: folder,
    env: SERVER_ENV,
    stdio: 'ignore',
    // Ctrl-C only reaches this process, which first stops the nodes.
    detached: true,
  });
  // The process may end before the server.
  child.unref();
  let failure: string | undefined;
  child.once('error', () => (failure = missing(name, program)));
  child.once('exit', (code) => (failure ??= `${program} ended with code ${code}`));
  process.on('exit', () => child.kill('SIGKILL'));
  for (const end = Date.now() + START_MS; !(await accepts(port));) {
    if (failure === undefined && Date.now() > end) failure = `${program} does not accept connections`;
    if (failure !== undefined) throw new Error(failure);
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
  return { url: url(port), child };
}

function missing(name: string, program: string): string {
  return `${program} is not on the PATH. Install the server of ${name}, or leave out --engine: the cluster needs no other program.`;
}

function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.once('connect', () => (socket.destroy(), resolve(true)));
    socket.once('error', () => resolve(false));
  });
}
