import { ScheduleModule } from '@nestjs/schedule';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Nightly } from './printed/nightly-cron.js';
import { Mailer } from './services.js';

describe('Nightly', () => {
  const send = jest.fn();
  let cluster: ClusterTestingModule;

  beforeEach(async () => {
    send.mockClear();
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      now: '2030-06-01T02:59:50Z',
      nodes: ['a', 'b', 'c'],
      module: (clusterModule) => ({
        imports: [clusterModule, ScheduleModule.forRoot()],
        providers: [Nightly, { provide: Mailer, useValue: { send } }],
      }),
    });
  });

  afterEach(() => cluster.close());

  it('runs on one node only', async () => {
    await cluster.advance(10_000);
    expect(send).toHaveBeenCalledTimes(1);
  });

  it('runs on another node when the leader is isolated', async () => {
    const old = cluster.leader?.name ?? '';
    const others = ['a', 'b', 'c'].filter((name) => name !== old);
    cluster.split([old], others);
    await cluster.eventually('it has run', () => send.mock.calls.length === 1);
    expect(others).toContain(cluster.leader?.name);
  });
});
