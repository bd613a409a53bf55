/** Tests of an application that replace the timers or a provider of the cluster. */
import { Injectable } from '@nestjs/common';
import { Test, type TestingModule } from '@nestjs/testing';
import {
  ClusterCrons,
  ClusterLeadership,
  ClusterModule,
  LeaderOnly,
  OnClusterSchedule,
  OnElectionAcquired,
  OnStoreWritten,
} from '@nest-cluster/core';
import { fakeLeadership, isolatedCluster, VirtualTime } from '@nest-cluster/testing';

describe.each([
  ['isolatedCluster()', () => isolatedCluster()],
  ['indexed schedules', () => isolatedCluster({ schedules: 'indexed' })],
  ['no options', () => ({})],
])("with Jest's fake timers and %s", (_, makeOptions) => {
  @Injectable()
  class Mails {
    listed: unknown;
    constructor(private readonly crons: ClusterCrons) {}

    async onApplicationBootstrap() {
      this.listed = await this.crons.listSchedules();
    }

    @OnClusterSchedule('mail')
    send() {}
  }
  let app: TestingModule;

  afterEach(async () => {
    await Promise.all([app.close(), jest.advanceTimersByTimeAsync(20_000)]);
    jest.useRealTimers();
  });

  it('no call waits for the first copy of the jobs', async () => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
    const imports = [ClusterModule.forRoot(makeOptions())];
    app = await Test.createTestingModule({ imports, providers: [Mails] }).compile();
    app.useLogger(false);
    await app.init();
    const crons = app.get(ClusterCrons);
    expect([app.get(Mails).listed, await crons.listSchedules()]).toEqual([[], []]);
    await expect(crons.pause('unknown')).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
  });
});

it('no call waits for the first copy with fake timers that have no mark', async () => {
  const app = await Test.createTestingModule({ imports: [ClusterModule.forRoot()] }).compile();
  app.useLogger(false);
  await app.init();
  const real = setTimeout;
  Object.assign(globalThis, { setTimeout: () => real(() => undefined) });
  const listed = app.get(ClusterCrons).listSchedules();
  const answer = await Promise.race([listed, new Promise((resolve) => setImmediate(resolve, 'it waits'))]);
  Object.assign(globalThis, { setTimeout: real });
  await app.close();
  expect(answer).toEqual([]);
});

it('a leader-only handler enters no real election if the leadership is faked', async () => {
  const acquired = jest.fn();
  @Injectable()
  class Orders {
    @OnStoreWritten()
    @LeaderOnly('orders')
    note() {}

    @OnElectionAcquired()
    begin() {
      acquired();
    }
  }
  const time = new VirtualTime();
  const imports = [ClusterModule.forRoot(isolatedCluster({ runtime: time.runtime }))];
  const app = await Test.createTestingModule({ imports, providers: [Orders] })
    .overrideProvider(ClusterLeadership)
    .useValue(fakeLeadership({ leads: false }))
    .compile();
  app.useLogger(false);
  await time.finish(app.init());
  await time.advance(10_000);
  await time.finish(app.close());
  expect(acquired).not.toHaveBeenCalled();
});
