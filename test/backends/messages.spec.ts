import { isDeepStrictEqual } from 'node:util';
import { Injectable } from '@nestjs/common';
import { Cluster, ClusterBus, ClusterMessage, keyOf, LEADER, OnClusterMessage } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { itOnMesh } from '../support/backend.js';

interface Topics {
  readonly 'prices.changed': { readonly body: { readonly price: number } };
  readonly 'cache.size': { readonly body: string | undefined; readonly answer: number };
  readonly fail: object;
  readonly 'lead.run': { readonly answer: { readonly by: string; readonly token: number } };
  readonly 'basket.add': { readonly body: number; readonly answer: string };
  readonly hang: object;
  readonly nobody: object;
  readonly odd: object;
  readonly 'rate.eur': { readonly body: number; readonly answer: number };
}

let nodeNumber = 0;

@Injectable()
class Prices {
  readonly number = ++nodeNumber;
  readonly received: string[] = [];
  readonly aborted: unknown[] = [];

  @OnClusterMessage('prices.changed')
  changed({ body, from }: ClusterMessage<{ price: number }>): void {
    this.received.push(`${from} ${body.price}`);
  }

  @OnClusterMessage('cache.size')
  size({ body }: ClusterMessage<string | undefined>): number {
    return body?.length ?? 0;
  }

  @OnClusterMessage('fail')
  fail(): never {
    throw Object.assign(new Error('no such price'), { code: 'PRICE_UNKNOWN' });
  }

  @OnClusterMessage('odd')
  odd(): object {
    return { made: () => 1 };
  }

  @OnClusterMessage('hang')
  hang({ signal }: ClusterMessage): Promise<void> {
    return new Promise((resolve) => {
      signal.addEventListener('abort', () => {
        this.aborted.push(signal.reason);
        resolve();
      });
    });
  }

  @OnClusterMessage('lead.run')
  lead({ token }: ClusterMessage): object {
    return { by: this.number, token };
  }

  @OnClusterMessage('basket.add')
  add({ key, body }: ClusterMessage<number>): string {
    return `${key} ${body} ${this.number}`;
  }
}

describe('ClusterBus', () => {
  let cluster: ClusterTestingModule;
  const busOf = (index: number): ClusterBus<Topics> => {
    const node = cluster.nodes[index];
    if (node === undefined) throw new Error('no such node');
    return node.get(ClusterBus) as ClusterBus<Topics>;
  };
  const nameOf = (index: number) => cluster.nodes[index]?.name ?? '';

  beforeAll(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node], providers: [Prices] }),
    });
    await cluster.eventually('topics are known', () => busOf(0).handlersOf('fail').length === 3);
  });

  afterAll(() => cluster.close());

  it('publishes to every node in order, by default including this one (B1)', async () => {
    for (let price = 0; price < 3; price++) busOf(0).publish('prices.changed', { price });
    busOf(0).publish('prices.changed', { price: 3 }, { self: false });
    busOf(0).send(nameOf(1), 'prices.changed', { price: 4 });
    const expected = [0, 1, 2, 3, 4].map((price) => `${nameOf(0)} ${price}`);
    const heard = () => cluster.nodes.map((node) => node.get(Prices).received.length);
    await cluster.eventually('all have received it', () => heard().join() === '3,5,4');
    expect(cluster.nodes.map((node) => node.get(Prices).received)).toEqual([
      expected.slice(0, 3),
      expected,
      expected.slice(0, 4),
    ]);
  });

  it('resolves a request with the result of the handler, even on the same node (B2)', async () => {
    await expect(busOf(0).request(nameOf(1), 'cache.size', 'four')).resolves.toBe(4);
    await expect(busOf(0).request(nameOf(0), 'cache.size')).resolves.toBe(0);
  });

  it.each([0, 1])('explains a missing answer (B2), from node %i', async (index) => {
    const ask = (topic: 'fail' | 'nobody' | 'odd') => busOf(0).request(nameOf(index), topic);
    await expect(ask('fail')).rejects.toMatchObject({
      code: 'CLUSTER_HANDLER_FAILED',
      cause: { message: 'no such price', code: 'PRICE_UNKNOWN' },
    });
    await expect(ask('nobody')).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
    await expect(ask('odd')).rejects.toMatchObject({
      code: 'CLUSTER_HANDLER_FAILED',
      cause: { message: expect.stringContaining('value.made is a function'), code: 'CLUSTER_VALUE_INVALID' },
    });
    await expect(busOf(0).request('stranger', 'fail')).rejects.toMatchObject({
      code: 'CLUSTER_NODE_UNKNOWN',
    });
  });

  it('aborts the handler when the caller aborts or after the timeout (B2)', async () => {
    const controller = new AbortController();
    const asked = busOf(0).request(nameOf(1), 'hang', undefined, { signal: controller.signal });
    const prices = cluster.nodes[1]?.get(Prices);
    controller.abort(new Error('changed my mind'));
    await expect(asked).rejects.toThrow('changed my mind');
    await expect(
      cluster.finish(busOf(0).request(nameOf(1), 'hang', undefined, { timeoutMs: 20 })),
    ).rejects.toMatchObject({
      code: 'CLUSTER_CALL_TIMEOUT',
    });
    await cluster.eventually('the handler was called', () => (prices?.aborted.length ?? 0) > 0);
  });

  it('keeps the cluster green while a handler hangs, and other handlers answer', async () => {
    const hanging = busOf(0).request(nameOf(1), 'hang', undefined, { timeoutMs: 200 });
    await expect(busOf(0).request(nameOf(1), 'cache.size', 'four')).resolves.toBe(4);
    await expect(cluster.finish(hanging)).rejects.toMatchObject({ code: 'CLUSTER_CALL_TIMEOUT' });
    for (const node of cluster.nodes) {
      const { state, nodes } = node.get(Cluster);
      expect([state, ...nodes.map(({ status }) => status)]).toEqual(['green', 'up', 'up', 'up']);
    }
  });

  it('runs a request to the leader there, with the token of its term (B3)', async () => {
    const leader = cluster.leader;
    for (const index of [0, 1, 2])
      await expect(busOf(index).request(LEADER, 'lead.run')).resolves.toEqual({
        by: leader?.get(Prices).number,
        token: leader?.leadership.token,
      });
  });

  it('sends requests with the same key to one node, from any sender (B4)', async () => {
    const nodes = new Set<string>();
    for (let basket = 0; basket < 20; basket++) {
      const key = `basket:${basket}`;
      const answers = await Promise.all(
        [0, 1, 2].map((index) => busOf(index).request(keyOf(key), 'basket.add', 1)),
      );
      expect(new Set(answers).size).toBe(1);
      expect(answers[0]).toMatch(`${key} 1 `);
      nodes.add(answers[0]?.split(' ').at(-1) ?? '');
    }
    expect(nodes.size).toBe(3);
    await expect(busOf(0).request(keyOf('a'), 'nobody')).rejects.toMatchObject({
      code: 'CLUSTER_NO_HANDLER',
    });
  });

  it('handles a topic that is registered at runtime, until it is removed', async () => {
    const end = busOf(1).handle('rate.eur', ({ body }) => body * 2);
    await cluster.eventually('the topic is known', () => busOf(0).handlersOf('rate.eur').length === 1);
    await expect(busOf(0).request(nameOf(1), 'rate.eur', 2)).resolves.toBe(4);
    end();
    await cluster.eventually('the topic is forgotten', () => busOf(0).handlersOf('rate.eur').length === 0);
    await expect(busOf(0).request(nameOf(1), 'rate.eur', 2)).rejects.toMatchObject({
      code: 'CLUSTER_NO_HANDLER',
    });
  });

  itOnMesh('loses messages during a partition, and delivers later ones after it', async () => {
    const [alone, ...others] = cluster.nodes.map(({ name }) => name);
    if (alone === undefined) throw new Error('no node');
    const heard = (price: number) =>
      cluster.nodes.map(
        (node) => node.get(Prices).received.filter((entry) => entry.endsWith(` ${price}`)).length,
      );
    const heardWhileSplit = () => [heard(10), heard(11)];
    const ownSideOnly = [
      [1, 0, 0],
      [0, 1, 1],
    ];
    const handlers = () => [0, 1, 2].map((index) => busOf(index).handlersOf('cache.size').length).join();

    cluster.split([alone], others);
    await cluster.eventually('both sides see the cut', () => handlers() === '1,2,2');
    busOf(0).publish('prices.changed', { price: 10 });
    busOf(1).publish('prices.changed', { price: 11 });
    await cluster.eventually('each side has received its own message', () =>
      isDeepStrictEqual(heardWhileSplit(), ownSideOnly),
    );
    await expect(busOf(0).request(nameOf(1), 'cache.size')).rejects.toMatchObject({
      code: 'CLUSTER_NODE_UNKNOWN',
    });

    cluster.heal();
    await cluster.eventually('all see each other', () => handlers() === '3,3,3');
    busOf(0).publish('prices.changed', { price: 12 });
    await cluster.eventually('all have received it', () => heard(12).join() === '1,1,1');
    expect(heardWhileSplit()).toEqual(ownSideOnly);
  });

  it('sends a request to all nodes, and lists those without an answer (B5)', async () => {
    const { answers, missing } = await busOf(0).ask('cache.size', 'abc');
    expect(missing).toEqual([]);
    expect(answers.map(({ node, answer }) => `${node} ${answer}`).sort()).toEqual(
      [0, 1, 2].map((index) => `${nameOf(index)} 3`),
    );
    const failed = await busOf(0).ask('fail');
    expect([failed.answers.length, failed.missing.length]).toEqual([0, 3]);
  });

  it('rejects a body that cannot be sent, whether one node or all are asked', async () => {
    const bus = busOf(0) as ClusterBus;
    const code = 'CLUSTER_VALUE_INVALID';
    await expect(bus.request(nameOf(1), 'cache.size', () => 1)).rejects.toMatchObject({ code });
    await expect(bus.ask('cache.size', () => 1)).rejects.toMatchObject({ code });
    await expect(bus.ask('cache.size', 'x'.repeat(2 ** 24))).rejects.toMatchObject({
      code: 'CLUSTER_VALUE_TOO_LARGE',
      message: expect.stringContaining('bus.bodyBytesMax'),
    });
  });

  it('delivers a burst of large messages, and the next small one, also to another node (B1)', async () => {
    const busAt = (index: number) => busOf(index) as ClusterBus;
    const heard: number[] = [];
    for (const index of [1, 2]) busAt(index).handle('burst', () => void heard.push(index));
    await cluster.eventually('the topic is known', () => busAt(0).handlersOf('burst').length === 2);
    for (let sent = 0; sent < 3; sent++) busAt(0).send(nameOf(1), 'burst', 'x'.repeat(15 * 2 ** 20));
    for (const index of [2, 2, 1, 2]) busAt(0).send(nameOf(index), 'burst', 'small');
    await cluster.eventually('all have arrived', () => heard.length === 7);
    expect(heard.toSorted()).toEqual([1, 1, 1, 1, 2, 2, 2]);
  });

  it('rejects invalid arguments at once, and still answers the next request', async () => {
    const bus = busOf(0) as ClusterBus;
    const code = 'CLUSTER_OPTIONS_INVALID';
    const signal = new AbortController() as unknown as AbortSignal;
    await expect(bus.request(nameOf(1), 'cache.size', '', { signal })).rejects.toMatchObject({ code });
    await expect(bus.ask('cache.size', '', { signal })).rejects.toMatchObject({ code });
    await expect(bus.request({ name: nameOf(1) } as never, 'cache.size')).rejects.toMatchObject({ code });
    expect(() => bus.send({ name: nameOf(1) } as never, 'cache.size')).toThrow('pass the name of a node');
    expect(() => bus.handle('later', undefined as never)).toThrow('pass a function');
    await expect(bus.request(nameOf(1), 'cache.size', 'four')).resolves.toBe(4);
  });

  it('rejects a request with any reason that the caller gives', async () => {
    const controller = new AbortController();
    const asked = busOf(0).request(nameOf(1), 'hang', undefined, { signal: controller.signal });
    controller.abort(Object.create(null));
    await expect(asked).rejects.toThrow('something that has no text');
  });
});
