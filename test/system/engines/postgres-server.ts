/**
 * A real PostgreSQL server with the password `secret`, and an address that stays the same: a proxy in this
 * process leads to the server, or to the standby that has taken over.
 */
import { execFile } from 'node:child_process';
import { chmodSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { chown } from 'node:fs/promises';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { FakeKubernetes } from '@nest-cluster/testing';
import { Client } from 'pg';
import { until } from '../../support/until.js';
import { describeWith, installedProgram, ServerProcess } from './server-process.js';

const DEBIAN = '/usr/lib/postgresql';
const folders = existsSync(DEBIAN) ? readdirSync(DEBIAN).map((version) => join(DEBIAN, version, 'bin')) : [];
const at = (name: string) => installedProgram(name, ...folders) ?? '';
const PROGRAMS = { postgres: at('postgres'), initdb: at('initdb'), copy: at('pg_basebackup') };
const PGBOUNCER = installedProgram('pgbouncer', '/usr/sbin') ?? '';

export const isInstalled = [...Object.values(PROGRAMS), PGBOUNCER].every((program) => program !== '');
export const describePostgres = describeWith('postgres and pgbouncer', isInstalled);

/** The programs refuse root. This is `nobody`. */
const user = process.getuid?.() === 0 ? { uid: 65_534 } : {};
const PASSWORD = 'secret';

const run = (program: string, args: readonly string[]) =>
  promisify(execFile)(program, args, {
    env: { ...process.env, PGPASSWORD: PASSWORD },
    ...(user.uid !== undefined && { uid: user.uid, gid: user.uid }),
  });

export const urlOf = (port: number, login = `postgres:${PASSWORD}`): string =>
  `postgres://${login}@127.0.0.1:${port}/postgres`;

/** Runs one statement as administrator. */
export async function execute(port: number, sql: string): Promise<readonly Record<string, unknown>[]> {
  const client = new Client({ connectionString: urlOf(port), connectionTimeoutMillis: 5_000 });
  client.on('error', () => undefined);
  try {
    await client.connect();
    await client.query('set search_path = public, nest_cluster');
    return (await client.query(sql)).rows;
  } finally {
    await client.end();
  }
}

/** Resolves with a backup of the whole database. */
export async function dump(url: string): Promise<string> {
  return (await promisify(execFile)(at('pg_dump'), [url], { maxBuffer: 2 ** 28 })).stdout;
}

export async function dumpToFile(url: string, file: string): Promise<void> {
  await promisify(execFile)(at('pg_dump'), ['--format=custom', `--file=${file}`, url]);
}

export async function restoreDump(url: string, file: string): Promise<void> {
  await promisify(execFile)(at('pg_restore'), ['--clean', '--if-exists', `--dbname=${url}`, file]);
}

/** Leads to a port that may change. */
export class Proxy {
  private readonly sockets = new Set<Socket>();
  private readonly server: Server;

  constructor(public target: number) {
    this.server = createServer((inside) => {
      const outside = connect(this.target, '127.0.0.1');
      for (const [socket, other] of [
        [inside, outside],
        [outside, inside],
      ] as const) {
        this.sockets.add(socket);
        socket.on('error', () => undefined).on('close', () => (other.destroy(), this.sockets.delete(socket)));
        socket.pipe(other);
      }
    }).listen(0, '127.0.0.1');
  }

  async url(login?: string): Promise<string> {
    if (!this.server.listening) await once(this.server, 'listening');
    return urlOf((this.server.address() as AddressInfo).port, login);
  }

  /** Closes all connections. New ones lead to this port, or are closed at once. */
  lead(target = 1): void {
    this.target = target;
    for (const socket of this.sockets) socket.destroy();
  }

  close(): void {
    this.lead();
    this.server.close();
  }
}

export class PostgresServer {
  private constructor(private server: ServerProcess) {}

  static async start(...settings: string[]): Promise<PostgresServer> {
    const server = await startIn(async (data) => {
      const password = join(data, '..', 'password');
      await run('/bin/sh', ['-c', `umask 077 && printf ${PASSWORD} > ${password}`]);
      await run(PROGRAMS.initdb, [
        '-N',
        '-U',
        'postgres',
        '-A',
        'scram-sha-256',
        `--pwfile=${password}`,
        data,
      ]);
    }, settings);
    return new PostgresServer(server);
  }

  get port(): number {
    return this.server.port;
  }

  get folder(): string {
    return this.server.folder;
  }

  async stop(): Promise<void> {
    await this.server.kill('SIGINT');
  }

  /** Ends all processes at once. Commits are lost that did not wait for the disk. */
  async kill(): Promise<void> {
    await this.server.kill('SIGQUIT');
  }

  async start(): Promise<void> {
    await this.server.start();
  }

  /** Suspends or continues the server with all its connections. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    const [pid = ''] = readFileSync(join(this.server.folder, 'data/postmaster.pid'), 'utf8').split('\n');
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean);
    process.kill(Number(pid), signal);
    for (const child of children) {
      try {
        process.kill(Number(child), signal);
      } catch {
        // It has ended meanwhile.
      }
    }
  }

  /** Returns the option `ssl` of a client that trusts the certificate. */
  async offerTls(): Promise<{ ca: string }> {
    const { cert, key } = new FakeKubernetes().certificate;
    for (const [name, text] of Object.entries({ 'server.crt': cert, 'server.key': key })) {
      const file = join(this.folder, 'data', name);
      writeFileSync(file, text, { mode: 0o600 });
      if (user.uid !== undefined) await chown(file, user.uid, user.uid);
    }
    await execute(this.port, 'alter system set ssl = on');
    await execute(this.port, 'select pg_reload_conf()');
    await until('TLS is on', async () => (await execute(this.port, 'show ssl'))[0]?.['ssl'] === 'on');
    return { ca: cert };
  }

  /** A standby that replicates from this server. */
  async standby(): Promise<PostgresServer> {
    const standby = await startIn(async (data) => {
      await run(PROGRAMS.copy, [
        '-R',
        '-N',
        '-c',
        'fast',
        '-X',
        'stream',
        '-D',
        data,
        '-d',
        urlOf(this.port),
      ]);
    });
    return new PostgresServer(standby);
  }

  /** Ends the replication to this standby. */
  async cut(): Promise<void> {
    await execute(this.port, `alter system set primary_conninfo = ''`);
    await execute(this.port, 'select pg_reload_conf()');
    // Version 12 reads this setting only at its start.
    const [version] = await execute(this.port, 'show server_version_num');
    if (Number(version?.['server_version_num']) < 130_000) {
      await this.stop();
      await this.start();
    }
    const receivers = () => execute(this.port, 'select pid from pg_stat_wal_receiver');
    await until('the standby receives nothing', async () => (await receivers()).length === 0);
  }

  async promote(): Promise<void> {
    await execute(this.port, 'select pg_promote()');
  }

  async close(): Promise<void> {
    await this.kill();
    await this.server.close();
  }
}

function startIn(
  prepare: (data: string) => Promise<void>,
  settings: readonly string[] = [],
): Promise<ServerProcess> {
  return ServerProcess.start(
    {
      program: PROGRAMS.postgres,
      args: (port, folder) => [
        '-D',
        join(folder, 'data'),
        `--port=${port}`,
        '--listen_addresses=127.0.0.1',
        '--unix_socket_directories=',
        // Faster. Only a crash of the operating system could lose writes.
        '--fsync=off',
        // A crash of the server loses commits that do not wait for the disk.
        '--synchronous_commit=off',
        '--wal_writer_delay=10s',
        ...settings,
      ],
      isReady: async (port) => (await execute(port, 'select 1')).length === 1,
      ...user,
    },
    async (folder) => {
      if (user.uid !== undefined) await chown(folder, user.uid, user.uid);
      await prepare(join(folder, 'data'));
    },
  );
}

/** PgBouncer. It accepts any password. */
export function startPgBouncer(
  target: number,
  mode: 'session' | 'transaction' | 'statement' = 'transaction',
): Promise<ServerProcess> {
  const configuration = (port: number) => `[databases]
postgres = host=127.0.0.1 port=${target} user=postgres password=${PASSWORD}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = any
pool_mode = ${mode}
default_pool_size = 2
`;
  return ServerProcess.start({
    program: PGBOUNCER,
    args: (port, folder) => {
      const file = join(folder, 'pgbouncer.ini');
      writeFileSync(file, configuration(port));
      chmodSync(folder, 0o755);
      return [file];
    },
    isReady: async (port) => (await execute(port, 'select 1')).length === 1,
    ...user,
  });
}
