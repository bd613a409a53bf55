import { Injectable } from '@nestjs/common';
import {
  ClusterCron,
  ClusterCrons,
  ClusterTick,
  OnCronInterrupted,
  type CronInterruptedEvent,
} from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

/** What all nodes did. */
let ticks: ClusterTick[];
let interrupted: CronInterruptedEvent[];
let running: number;
let most: number;

@Injectable()
class Jobs {
  @ClusterCron('* * * * * *', { name: 'each second', missed: 'each' })
  eachSecond(tick: ClusterTick): void {
    ticks.push(tick);
  }

  /** Runs until its node stops leading, if it is the first attempt. */
  @ClusterCron('0 0 1 1 *', { name: 'long' })
  async long(tick: ClusterTick): Promise<void> {
    ticks.push(tick);
    most = Math.max(most, ++running);
    if (tick.attempt === 1) await new Promise((resolve) => tick.signal.addEventListener('abort', resolve));
    running--;
    tick.signal.throwIfAborted();
  }

  @OnCronInterrupted()
  interrupted(event: object): void {
    interrupted.push(event as CronInterruptedEvent);
  }
}

describe('scheduled jobs', () => {
  let cluster: ClusterTestingModule;

  beforeEach(async () => {
    [ticks, interrupted, running, most] = [[], [], 0, 0];
    cluster = await ClusterTestingModule.start({
      nodes: ['shop@a', 'shop@b', 'shop@c'],
      time: 'virtual',
      module: (node) => ({ imports: [node], providers: [Jobs] }),
    });
  });

  afterEach(() => cluster.close());

  const leader = (): TestNode => cluster.nodes.find((node) => node.isLeader) as TestNode;
  const follower = (): TestNode => cluster.nodes.find((node) => node.isRunning && !node.isLeader) as TestNode;
  const of = (job: string): ClusterTick[] => ticks.filter((tick) => tick.job === job);

  it('run each tick once, in order, also when the leader stops (C2, C4)', async () => {
    await cluster.eventually('two ticks have run', () => of('each second').length >= 2);
    await leader().stop();
    const before = of('each second').length;
    await cluster.eventually('the next leader runs the job', () => of('each second').length >= before + 2);
    const instants = of('each second').map(({ scheduledAt }) => scheduledAt);
    const [first = 0] = instants;
    expect(instants).toEqual(instants.map((_, index) => first + index * 1_000));
  });

  it('run again on the next leader if the leader stops inside a tick (C3)', async () => {
    await follower().get(ClusterCrons).run('long');
    await cluster.eventually('the job runs', () => running === 1);
    const stopped = leader();
    await stopped.stop();
    await cluster.eventually('the job has run again', () => {
      const [status] = follower().get(ClusterCrons).list().slice(1);
      return status?.last?.result === 'done';
    });
    expect(of('long')).toMatchObject([{ attempt: 1 }, { attempt: 2, isManual: true }]);
    expect(new Set(of('long').map(({ id }) => id)).size).toBe(1);
    expect(interrupted).toMatchObject([{ job: 'long', node: stopped.name, isRepeated: true }]);
    expect(most).toBe(1);
  });

  it('run again when the leader is cut off inside a tick, after its signal has aborted (C2, C3)', async () => {
    await follower().get(ClusterCrons).run('long');
    await cluster.eventually('the job runs', () => running === 1);
    const cutOff = leader();
    const others = cluster.nodes.filter((node) => node !== cutOff).map(({ name }) => name);
    cluster.split([cutOff.name], others);
    await cluster.eventually('the next leader has run the job', () => of('long').length === 2, 20_000);
    cluster.heal();
    await cluster.settled();
    await cluster.eventually('all nodes show the result', () =>
      cluster.nodes.every((node) => {
        const [, status] = node.get(ClusterCrons).list();
        return status?.last?.result === 'done' && status.running === null;
      }),
    );
    expect(of('long').map(({ attempt }) => attempt)).toEqual([1, 2]);
    expect(most).toBe(1);
    const instants = of('each second').map(({ scheduledAt }) => scheduledAt);
    const [first = 0] = instants;
    expect(instants).toEqual(instants.map((_, index) => first + index * 1_000));
  });

  it('stop during a pause, on all nodes', async () => {
    await cluster.eventually('a tick has run', () => of('each second').length > 0);
    const crons = follower().get(ClusterCrons);
    await crons.pause('each second');
    await cluster.eventually('all nodes show it', () =>
      cluster.nodes.every((node) => node.get(ClusterCrons).list()[0]?.isPaused === true),
    );
    const count = of('each second').length;
    await crons.run('each second');
    await cluster.eventually('the manual run has ended', () => of('each second').length > count);
    expect(of('each second').at(-1)).toMatchObject({ isManual: true });
    await crons.resume('each second');
    await cluster.eventually('the job runs', () => of('each second').length > count + 1);
    await expect(crons.run('other')).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
  });
});
