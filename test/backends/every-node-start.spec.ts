/** B10: the events that a node cannot hear because it is still starting. */
import { Injectable, type Provider } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import {
  type MessagesMissedEvent,
  OnClusterMessage,
  OnEveryNode,
  OnMessagesMissed,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
let stored: number;
let afterLoad: () => void;
let afterReload: (from: string) => unknown;
let steps: string[];

@Injectable()
class Rules {
  copy = -1;

  onModuleInit() {
    this.copy = stored;
    afterLoad();
  }

  @OnEvent('rule.changed')
  @OnEveryNode()
  change(rule: number) {
    this.copy = rule;
  }

  @OnMessagesMissed()
  reload({ from, missed }: MessagesMissedEvent) {
    this.copy = stored;
    steps.push(`${missed} from ${from}`);
    afterReload(from);
  }
}

@Injectable()
class SlowStart {
  async onApplicationBootstrap() {
    await cluster.advance(3_000);
    steps.push('started');
  }
}

@Injectable()
class Prices {
  @OnClusterMessage('price')
  change() {}

  @OnMessagesMissed()
  reload() {
    steps.push('prices');
  }
}

/** Returns when `c` is down. It gets `later` as further providers when it starts again. */
async function startTwoOfThree(provider: Provider, later: Provider[] = []): Promise<void> {
  [stored, afterLoad, afterReload, steps] = [0, () => undefined, () => undefined, []];
  let further: Provider[] = [];
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a', 'b', 'c'],
    module: (node) => ({ imports: [node, EventEmitterModule.forRoot()], providers: [provider, ...further] }),
  });
  await cluster.node('c').stop();
  await cluster.advance(1_000);
  [further, steps] = [later, []];
}

function changeRule(): void {
  cluster.node('a').get(EventEmitter2).emit('rule.changed', ++stored);
}

afterEach(() => cluster.close());

it('B10: a node reloads what has changed between its load and its arrival', async () => {
  await startTwoOfThree(Rules);
  afterLoad = changeRule;
  await cluster.node('c').start();
  await cluster.advance(2_000);
  expect(cluster.nodes.map((node) => node.get(Rules).copy)).toEqual([1, 1, 1]);
});

it('B10: a node hears each event that follows the report of its sender', async () => {
  await startTwoOfThree(Rules);
  afterReload = (from) => from === 'a' && changeRule();
  await cluster.node('c').start();
  await cluster.advance(2_000);
  expect(cluster.nodes.map((node) => node.get(Rules).copy)).toEqual([1, 1, 1]);
});

it('B10: each older node reports the start once, when the load of a bootstrap hook can no longer overwrite the reload', async () => {
  await startTwoOfThree(Rules, [SlowStart]);
  await cluster.node('c').start();
  await cluster.advance(30_000);
  expect([steps[0], steps.slice(1).sort()]).toEqual(['started', ['0 from a', '0 from b']]);
});

it('B10: a node that has left and joins again reloads too', async () => {
  await startTwoOfThree(Rules);
  const node = cluster.node('c');
  await node.start();
  await cluster.finish(node.cluster.leave());
  changeRule();
  await cluster.advance(1_000);
  expect(node.get(Rules).copy).toBe(0);
  await cluster.finish(node.cluster.rejoin());
  await cluster.advance(2_000);
  expect(node.get(Rules).copy).toBe(1);
});

it('B10: a node without a marked method is told nothing', async () => {
  await startTwoOfThree(Prices);
  await cluster.node('c').start();
  await cluster.advance(2_000);
  expect(steps).toEqual([]);
});
