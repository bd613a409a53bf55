/** Replicas under load that can reach only their engine (G1, G2, G5, G6, X6). `ReplicaFleet` checks the history after each step. */
import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { describeEngines } from '../../system/engines/engines.js';
import { describeNats, startNats } from '../../system/engines/nats-server.js';
import { Scope } from '../../system/engines/nodes.js';
import {
  describePostgres,
  PostgresServer,
  startPgBouncer,
  urlOf,
} from '../../system/engines/postgres-server.js';
import { describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { ServiceAddress } from '../../system/engines/service-address.js';
import { ReplicaFleet } from '../../support/replica-fleet.js';

/** Longer than a session and a lease. */
const OUTAGE_MS = 16_000;

jest.setTimeout(600_000);
const scope = Scope.ofEachTest();

describeEngines(({ start, urlAt }) => {
  it('survives a restart of the engine, an outage, and a frozen leader that holds the lock', async () => {
    const server = scope.own(await start());
    const fleet = scope.own(new ReplicaFleet(urlAt(server.port)));
    await fleet.scaleTo(3);
    for (const ms of [0, OUTAGE_MS]) {
      await server.kill();
      await pause(ms);
      await server.start();
      await fleet.awaitWork();
    }
    expect(fleet.facts('down')).toEqual([]);
    await fleet.freezeLeader();
  });
});

describeRedis('Redis without persistence', () => {
  it('survives a restart without its data, also one that a holder does not notice', async () => {
    const server = scope.own(await startRedis());
    const fleet = scope.own(new ReplicaFleet(`redis://127.0.0.1:${server.port}`));
    await fleet.scaleTo(3);
    await fleet.holdLock();
    await server.kill();
    await fleet.forgetData();
    await server.start();
    await fleet.awaitWork();
  });
});

describeRedis('a leader that freezes before it records the end of a run', () => {
  it('has that tick repeated by another replica, and no other tick (C3)', async () => {
    const server = scope.own(await startRedis());
    const fleet = scope.own(new ReplicaFleet(`redis://127.0.0.1:${server.port}`));
    await fleet.scaleTo(3);
    await fleet.freezeLeader('freezeInRun');
    const ticks = fleet.facts('tick');
    const twice = ticks.filter((one) => ticks.some((other) => other !== one && other.value === one.value));
    expect(twice).toHaveLength(2);
    expect(twice[0]?.node).not.toBe(twice[1]?.node);
  });
});

describeNats('a single NATS server', () => {
  it('survives a power failure that loses the last writes', async () => {
    const server = scope.own(await startNats());
    const [data, synced] = [join(server.folder, 'jetstream'), join(server.folder, 'synced')];
    const fleet = scope.own(new ReplicaFleet(`nats://127.0.0.1:${server.port}`));
    await fleet.scaleTo(3);
    server.signal('SIGSTOP');
    await cp(data, synced, { recursive: true });
    server.signal('SIGCONT');
    await fleet.awaitWork();
    await fleet.holdLock();
    await server.kill();
    await fleet.forgetData();
    await rm(data, { recursive: true });
    await rename(synced, data);
    await server.start();
    await fleet.awaitWork();
  });
});

describePostgres('PostgreSQL as a service', () => {
  it('survives a fail-over to a standby that lacks the last writes', async () => {
    const primary = scope.own(await PostgresServer.start());
    const standby = scope.own(await primary.standby());
    const address = scope.own(await ServiceAddress.start(primary.port));
    const fleet = scope.own(new ReplicaFleet(urlOf(address.port)));
    await fleet.scaleTo(3);
    await standby.cut();
    await fleet.holdLock();
    await primary.kill();
    await fleet.forgetData();
    address.leadTo(standby.port);
    await standby.promote();
    await fleet.awaitWork();
  });

  it('scales behind PgBouncer in transaction mode', async () => {
    const { port } = scope.own(await PostgresServer.start());
    const pooler = scope.own(await startPgBouncer(port));
    const fleet = scope.own(new ReplicaFleet(urlOf(pooler.port)));
    for (const count of [4, 1]) await fleet.scaleTo(count, 'SIGKILL');
  });
});
