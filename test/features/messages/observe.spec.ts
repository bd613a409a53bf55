/** `bus.observe()`, and the routes that cannot be forwarded. */
import { Controller, Get, Next, Req, Res, Sse, type INestApplication, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterBus, ClusterModule, keyOf, LeaderOnly, type ObservedMessage } from '@nest-cluster/core';
import { ClusterTestingModule, isolatedCluster } from '@nest-cluster/testing';
import { until } from '../../support/until.js';

class AppModule {}

function createApplication(controller: Type): Promise<INestApplication> {
  const imports = [ClusterModule.forRoot(isolatedCluster())];
  return NestFactory.create(
    { module: AppModule, imports, controllers: [controller] },
    { logger: false, abortOnError: false },
  );
}

it('gives each subscriber the messages of all nodes, takes no requests, and completes with its node', async () => {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node] }),
  });
  const busOf = (name: string) => cluster.node(name).get(ClusterBus);
  const heard: unknown[] = [];
  const next = ({ topic, from, body }: ObservedMessage) => heard.push([topic, from, body]);
  try {
    const leaving = busOf('node-1').observe('rules.*').subscribe(next);
    busOf('node-1')
      .observe('rules.*')
      .subscribe({ next, complete: () => heard.push('complete') });
    for (const { name } of cluster.nodes) busOf(name).observe('rules.count').subscribe();
    busOf('node-1').handle('r*', () => 3);
    await cluster.advance(500);
    busOf('node-2').publish('rules.added', 1);
    busOf('node-2').publish('other', 2);
    await cluster.advance(500);
    leaving.unsubscribe();
    busOf('node-1').publish('rules.removed', 3);
    expect(await cluster.finish(busOf('node-3').request(keyOf('a'), 'rules.count'))).toBe(3);
  } finally {
    await cluster.close();
  }
  const added = ['rules.added', 'node-2', 1];
  expect(heard).toEqual([added, added, ['rules.removed', 'node-1', 3], 'complete']);
});

it('serves an @Sse() route, and ends with its client', async () => {
  @Controller()
  class Events {
    constructor(private readonly bus: ClusterBus) {}

    @Sse('events')
    stream() {
      return this.bus.observe('rules.*');
    }
  }
  const app = await createApplication(Events);
  try {
    await app.listen(0, '127.0.0.1');
    const bus = app.get(ClusterBus);
    const leaving = new AbortController();
    const response = fetch(`${await app.getUrl()}/events`, { signal: leaving.signal });
    await until('the route listens', () => bus.handlersOf('rules.added').length > 0);
    for (const body of [{ id: 7 }, 'text', 0, false, undefined]) bus.publish('rules.added', body);
    let text = '';
    for await (const chunk of (await response).body ?? [])
      if ((text += Buffer.from(chunk as Uint8Array).toString()).includes('null')) break;
    expect(text.match(/(?<=^data: ).*/gm)).toEqual(['{"id":7}', 'text', '0', 'false', 'null']);
    leaving.abort();
    await until('the route no longer listens', () => bus.handlersOf('rules.added').length === 0);
  } finally {
    await app.close();
  }
});

it.each([
  ['@Res()', Get(), Res()],
  ['@Res()', Get(), Res({ passthrough: true })],
  ['@Req()', Get(), Req()],
  ['@Next()', Get(), Next()],
  ['@Sse()', Sse(), () => undefined],
])('N11: the start refuses a forwarded route with %s', async (name, Route, Parameter: ParameterDecorator) => {
  @Controller()
  class Imports {
    @Route
    @LeaderOnly({ forward: true })
    async stop(@Parameter _given: unknown) {}
  }
  const app = await createApplication(Imports);
  await expect(app.init()).rejects.toMatchObject({
    code: 'CLUSTER_HANDLER_INVALID',
    message: expect.stringContaining(`Imports.stop() has ${name}`),
  });
  await app.close();
});
