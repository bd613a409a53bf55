/** Private names of packages that the checkout does not have, in their newest versions, and those that only a server shows. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '@nats-io/transport-node';
import { Injectable } from '@nestjs/common';
import { LeaderOnly } from '@nest-cluster/core';
import { natsStore } from '@nest-cluster/nats';
import { ClusterTestingModule } from '@nest-cluster/testing';
import postgres from 'postgres';
import { addressOf, describeNats, startNats } from '../../system/engines/nats-server.js';
import { Scope, workTogether } from '../../system/engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { run } from '../../support/packing.js';
import { until } from '../../support/until.js';

const scope = Scope.ofEachTest();
afterEach(() => jest.restoreAllMocks());

function install(...packages: string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-private-'));
  scope.defer(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  run(folder, 'npm', ['install', '--no-audit', '--no-fund', '--ignore-scripts', ...packages]);
  return folder;
}

async function start(provider: new () => object) {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node], providers: [provider] }),
  });
  scope.defer(() => cluster.close());
  return { cluster, follower: cluster.nodes.find((node) => node !== cluster.leader)! };
}

it('refuses a GraphQL query on a follower, although the method may be skipped', async () => {
  const folder = install('@nestjs/graphql');
  const { Query } = jest.requireActual(
    join(folder, 'node_modules/@nestjs/graphql/dist/decorators/query.decorator.js'),
  );
  @Injectable()
  class Counters {
    @Query(() => Number)
    @LeaderOnly({ otherwise: 'skip' })
    count(): number {
      return 1;
    }
  }
  const { follower } = await start(Counters);
  expect(() => follower.get(Counters).count()).toThrow('leader');
}, 180_000);

it.each(['Exclude', 'Expose', 'Transform', 'Type'])(
  'keeps the class of a forwarded result that has @%s() of class-transformer',
  async (name) => {
    const folder = install('class-transformer');
    jest.spyOn(process, 'cwd').mockReturnValue(folder);
    const decorate = jest.requireActual(join(folder, 'node_modules/class-transformer'))[name];
    class Seat {
      owner = 'ada';
    }
    // The copies of earlier cases are still loaded, and a name that two classes share identifies neither.
    Object.defineProperty(Seat, 'name', { value: `Seat${name}` });
    decorate(...(['Transform', 'Type'].includes(name) ? [() => String] : []))(Seat.prototype, 'owner');
    @Injectable()
    class Seats {
      @LeaderOnly({ forward: true })
      async find() {
        return new Seat();
      }
    }
    const { cluster, follower } = await start(Seats);
    await expect(cluster.finish(follower.get(Seats).find())).resolves.toBeInstanceOf(Seat);
  },
  60_000,
);

describeNats('a connection to NATS', () => {
  it('gets the entries of the store only under its own prefix of inboxes', async () => {
    const servers = addressOf(scope.own(await startNats()));
    const connection = await connect({ servers, inboxPrefix: 'shop' });
    scope.defer(() => connection.close());
    const subscribe = jest.spyOn(connection, 'subscribe');
    const { store } = await scope.node({ store: natsStore({ connection }) });
    await until('the store is ready', () => store.ready);
    expect(new Set(subscribe.mock.calls.map(([subject]) => subject.split('.')[0]))).toEqual(
      new Set(['shop']),
    );
  });
});

describePostgres('a client of Postgres.js', () => {
  it('only lends its options to connections that hear notifications', async () => {
    const engine = postgres(urlOf(scope.own(await PostgresServer.start()).port));
    await engine.end();
    const nodes = await Promise.all(['a', 'b'].map((name) => scope.node({ name, engine })));
    await expect(workTogether(nodes)).resolves.toBeUndefined();
  });
});
