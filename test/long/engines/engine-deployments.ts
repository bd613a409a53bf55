/** Each system with servers that can take over from each other, and with storage that can be filled. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@nats-io/transport-node';
import type { EngineServer } from '../../system/engines/engines.js';
import * as etcd from '../../system/engines/etcd-server.js';
import * as nats from '../../system/engines/nats-server.js';
import type { Scope } from '../../system/engines/nodes.js';
import { execute, PostgresServer } from '../../system/engines/postgres-server.js';
import * as redis from '../../system/engines/redis-server.js';
import { until } from '../../support/until.js';

export interface Replicated {
  /** Those that nodes know at first. */
  readonly servers: readonly EngineServer[];
  /** Ends the primary. Resolves with the port to which its address must lead, unless the nodes know the successor. */
  failOver(): Promise<number | void>;
}

export interface Limited {
  readonly port: number;
  /** What a rejected write must say. */
  readonly remedy: string;
  fill(): unknown;
  free(): unknown;
}

export const REPLICATED: Readonly<Record<string, (scope: Scope) => Promise<Replicated>>> = {
  async Redis(scope) {
    const primary = scope.own(await redis.startRedis('--appendonly', 'yes', '--appendfsync', 'always'));
    const failOver = async (): Promise<number> => {
      const replica = scope.own(await redis.startRedis('--replicaof', '127.0.0.1', String(primary.port)));
      // Redis aborts a fail-over to a replica that is still waiting for its copy.
      await until('the replica has a copy', async () =>
        (await redis.ask(replica.port, 'INFO', 'replication')).includes('master_link_status:up'),
      );
      // Replication is asynchronous. This command waits for it, so no write may be lost.
      await until('it begins', async () => (await redis.ask(primary.port, 'FAILOVER')) === 'OK');
      await until('it has ended', async () => (await redis.ask(replica.port, 'ROLE')).startsWith('master'));
      return replica.port;
    };
    return { servers: [primary], failOver };
  },
  async PostgreSQL(scope) {
    const primary = scope.own(await PostgresServer.start());
    const failOver = async (): Promise<number> => {
      const standby = scope.own(await primary.standby());
      await execute(primary.port, `alter system set synchronous_standby_names = '*'`);
      await execute(primary.port, 'select pg_reload_conf()');
      await until(
        'it is synchronous',
        async () =>
          (await execute(primary.port, `select from pg_stat_replication where sync_state = 'sync'`)).length,
      );
      await execute(primary.port, 'set synchronous_commit = on; create table replicated ()');
      await primary.kill();
      await standby.promote();
      return standby.port;
    };
    return { servers: [primary], failOver };
  },
  async etcd(scope) {
    const servers = (await etcd.startEtcdCluster(3)).map((server) => scope.own(server));
    const failOver = async (): Promise<void> => {
      const primary = await until('a server leads', async () => {
        const states = await Promise.all(
          servers.map((server) => etcd.ask(etcd.urlOf(server), '/v3/maintenance/status', {})),
        );
        return servers[states.findIndex(({ header, leader }) => header.member_id === leader)];
      });
      await primary.kill();
    };
    return { servers, failOver };
  },
  async NATS(scope) {
    const servers = (await nats.startNatsCluster(3, '--no_advertise')).map((server) => scope.own(server));
    const failOver = async (): Promise<void> => {
      const operator = scope.own(await connect({ servers: servers.map(nats.addressOf) }));
      const primary = await until('a server leads', async () => {
        const { cluster } = await nats.ask(operator, 'STREAM.INFO.nest-cluster-store', {});
        return servers[Number(cluster?.leader?.replace('server-', ''))];
      });
      await primary.kill();
    };
    return { servers, failOver };
  },
};

export const LIMITED: Readonly<Record<string, (scope: Scope) => Promise<Limited>>> = {
  async Redis(scope) {
    const { port } = scope.own(await redis.startRedis());
    const limit = (bytes: string) => () => redis.ask(port, 'CONFIG', 'SET', 'maxmemory', bytes);
    return { port, remedy: 'raise maxmemory', fill: limit('1'), free: limit('0') };
  },
  /** Needs root. */
  async PostgreSQL(scope) {
    const { port, folder } = scope.own(await PostgresServer.start());
    const disk = join(folder, 'disk');
    mkdirSync(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=16m,uid=65534', 'tmpfs', disk]);
    scope.defer(() => execFileSync('umount', ['--lazy', disk]));
    await execute(port, `create tablespace small location '${disk}'`);
    await execute(port, 'alter role postgres set default_tablespace = small');
    const filler = join(disk, 'filler');
    const fill = () =>
      expect(() => writeFileSync(filler, Buffer.alloc(16 * 1_024 * 1_024))).toThrow('ENOSPC');
    return { port, remedy: 'add disk space', fill, free: () => rmSync(filler) };
  },
  async etcd(scope) {
    const { port } = scope.own(await etcd.startEtcd('--quota-backend-bytes=8000000'));
    const ask = (path: string, body: object) => etcd.ask(etcd.urlOf({ port }), `/v3/${path}`, body);
    const key = etcd.base64('filler');
    const put = () => ask('kv/put', { key, value: 'x'.repeat(1_000_000) }).catch(String);
    const free = async (): Promise<void> => {
      const { revision, member_id } = (await ask('kv/deleterange', { key })).header;
      await ask('kv/compaction', { revision, physical: true });
      await ask('maintenance/defragment', {});
      await ask('maintenance/alarm', { memberID: member_id, alarm: 'NOSPACE', action: 'DEACTIVATE' });
    };
    return {
      port,
      remedy: 'disarm the alarm',
      fill: () => until('it is full', async () => JSON.stringify(await put()).includes('space exceeded')),
      free,
    };
  },
  async NATS(scope) {
    const { port } = scope.own(await nats.startNatsWith('jetstream { store_dir: js, max_file_store: 4MB }'));
    const operator = scope.own(await connect({ port }));
    const fill = async (): Promise<void> => {
      await nats.ask(operator, 'STREAM.CREATE.filler', { name: 'filler' });
      for (const length of [100_000, 1_000])
        await until('it is full', async () =>
          (await operator.request('filler', 'x'.repeat(length))).string().includes('error'),
        );
    };
    return {
      port,
      remedy: 'raise the JetStream limits',
      fill,
      free: () => nats.ask(operator, 'STREAM.DELETE.filler', {}),
    };
  },
};
