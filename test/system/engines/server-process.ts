/**
 * A real server in a folder of its own on loopback. Tests can suspend, kill and restart it. It ends with this
 * process at the latest.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';

export interface ServerOptions {
  /** Absolute path of the program, from `installedProgram()`. */
  readonly program: string;
  readonly args: (port: number, folder: string) => readonly string[];
  /** True once the server accepts requests. May throw before that. */
  readonly isReady: (port: number) => Promise<boolean>;
  /** User id that runs the server, for programs that refuse root. The folder belongs to this user. */
  readonly uid?: number;
}

/** Path of a program in `PATH` or one of these folders; undefined if it is not installed. In CI that fails, so that no test is skipped. */
export function installedProgram(name: string, ...folders: readonly string[]): string | undefined {
  const all = [...(process.env['PATH'] ?? '').split(delimiter), ...folders];
  const path = all.map((folder) => join(folder, name)).find((file) => existsSync(file));
  if (path === undefined && process.env['CI'] === 'true') throw new Error(`${name} is not installed`);
  return path;
}

/** Length of the end of a server's output that an error shows. */
const OUTPUT_LENGTH = 2_000;

const running = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export class ServerProcess {
  private child: ChildProcess | undefined;

  private constructor(
    private readonly options: ServerOptions,
    readonly port: number,
    readonly folder: string,
  ) {}

  static async start(
    options: ServerOptions,
    prepare?: (folder: string) => Promise<void>,
  ): Promise<ServerProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'engine-'));
    await prepare?.(folder);
    const server = new ServerProcess(options, await freePort(), folder);
    await server.start().catch(async (error: unknown) => {
      await server.close();
      throw error;
    });
    return server;
  }

  /** Starts it again on the same port and with the same folder. */
  async start(): Promise<void> {
    const { program, args, isReady, uid } = this.options;
    const child = spawn(program, [...args(this.port, this.folder)], {
      cwd: this.folder,
      stdio: ['ignore', 'pipe', 'pipe'],
      ...(uid !== undefined && { uid, gid: uid }),
    });
    this.child = child;
    running.add(child);
    child.once('exit', () => running.delete(child));
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (output = (output + chunk.toString()).slice(-OUTPUT_LENGTH)));
    await until(`${program} accepts requests`, async () => {
      if (child.exitCode !== null)
        throw new Error(`${program} ended with code ${child.exitCode}:\n${output}`);
      return isReady(this.port).catch(() => false);
    });
  }

  /** `SIGSTOP` and `SIGCONT` suspend the server. */
  signal(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const { child } = this;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    const gone = once(child, 'exit');
    child.kill('SIGCONT');
    child.kill(signal);
    await gone;
  }

  /** Ends it and removes its data. */
  async close(): Promise<void> {
    await this.kill();
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** An outage without lost connections, for the conformance suites. */
export function suspension(servers: () => readonly ServerProcess[]) {
  const signalAll = (signal: NodeJS.Signals): void => servers().forEach((server) => server.signal(signal));
  return { begin: () => signalAll('SIGSTOP'), end: () => signalAll('SIGCONT') };
}

export type Describe = (title: string, define: () => void) => void;

/** A `describe` whose tests are skipped, with the reason in its title, unless the program is installed. */
export function describeWith(program: string, isInstalled: boolean): Describe {
  return (title, define) => {
    if (isInstalled) describe(`${title}`, define);
    else describe.skip(`${title} (needs ${program})`, define);
  };
}
