/** A leader learns the clock of each new node, and its jobs do not wait for that. */
import { Injectable } from '@nestjs/common';
import { ClusterCron } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
let starts: number[] = [];

@Injectable()
class Ticker {
  @ClusterCron('* * * * * *')
  tick(): void {
    if (cluster) starts.push(cluster.now);
  }
}

afterEach(() => cluster.close());

it('starts each tick on time if a node joins a lone leader, and is slow to tell its clock', async () => {
  cluster = await ClusterTestingModule.start({
    backend: 'engine',
    time: 'virtual',
    nodes: ['a', 'b'],
    module: (module) => ({ imports: [module], providers: [Ticker] }),
  });
  await cluster.node('b').stop();
  await cluster.node('a').stop();
  await cluster.node('a').start();
  await cluster.advance(15_000);
  cluster.engine.fault = ({ part, type }) =>
    part === 'pubSub' && type === 'event' ? { delayMs: 700 } : undefined;
  starts = [];
  await cluster.node('b').start();
  await cluster.advance(5_000);
  expect(starts.length).toBeGreaterThanOrEqual(5);
  expect(starts.filter((at) => at % 1_000 > 100)).toEqual([]);
});
