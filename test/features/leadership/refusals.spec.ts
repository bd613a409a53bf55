/** L14: no leader-only call does nothing in silence. */
import { Injectable, type Type } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import {
  ClusterBus,
  ClusterEvents,
  LEADER,
  LeaderOnly,
  OnClusterMessage,
  OnCronFailed,
  OnElectionAcquired,
  OnLeadershipLost,
  OnStoreWritten,
  type ClusterOptions,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule | undefined;
let calls: unknown[];
afterEach(() => cluster?.close());

function define(
  name: string,
  ...decorators: MethodDecorator[]
): Type<Record<string, (...args: unknown[]) => unknown>> {
  @Injectable()
  class Service {}
  const value = async (given: unknown) => void calls.push(given);
  const descriptor = Reflect.decorate(decorators, Service.prototype, name, {
    value,
    writable: true,
    configurable: true,
  });
  Object.defineProperty(Service.prototype, name, descriptor);
  return Service as never;
}

async function start(provider: Type, options: ClusterOptions = {}): Promise<ClusterTestingModule> {
  [calls, cluster] = [[], undefined];
  return (cluster = await ClusterTestingModule.start({
    time: 'virtual',
    options,
    module: (node) => ({ imports: [node, EventEmitterModule.forRoot()], providers: [provider] }),
  }));
}

it.each([
  [
    '@OnEvent()',
    () => define('send', OnEvent('paid'), LeaderOnly()),
    /Service.send.*forward: true.*otherwise: 'skip'/,
  ],
  [
    '@OnClusterMessage()',
    () => define('mail', OnClusterMessage('paid'), LeaderOnly()),
    /Service.mail.*request\(LEADER\).*otherwise: 'throw'.*otherwise: 'skip'/,
  ],
  [
    '@OnClusterMessage() with forward, which would run a published message once for each node',
    () => define('mail', OnClusterMessage('paid'), LeaderOnly({ forward: true })),
    /Service.mail.*request\(LEADER\)/,
  ],
  [
    '@OnClusterMessage() in an election by name',
    () => define('mail', OnClusterMessage('paid'), LeaderOnly('mails')),
    /Service.mail.*forward: true.*call the method.*otherwise: 'skip'/,
  ],
  ['onModuleInit', () => define('onModuleInit', LeaderOnly({ otherwise: 'skip' })), /@OnLeadershipAcquired/],
  [
    'onApplicationBootstrap',
    () => define('onApplicationBootstrap', LeaderOnly({ otherwise: 'skip' })),
    /@OnLeadershipAcquired/,
  ],
  [
    'onModuleDestroy',
    () => define('onModuleDestroy', LeaderOnly({ otherwise: 'skip' })),
    /@OnLeadershipLost/,
  ],
  ['@OnLeadershipLost()', () => define('close', OnLeadershipLost(), LeaderOnly()), /Remove @LeaderOnly/],
  ['@OnCronFailed()', () => define('alert', OnCronFailed(), LeaderOnly()), /each cronFailed event/],
  [
    'another election',
    () => define('poll', OnElectionAcquired('feed'), LeaderOnly()),
    /each electionAcquired event/,
  ],
])('refuses @LeaderOnly() with %s', async (_what, provider, message) => {
  await expect(start(provider())).rejects.toMatchObject({
    code: 'CLUSTER_HANDLER_INVALID',
    message: expect.stringMatching(message) as unknown,
  });
});

it('takes a bootstrap hook that waits for a leader', async () => {
  await start(define('onApplicationBootstrap', LeaderOnly({ otherwise: 'skip' })), {
    waitForQuorum: 'leader',
  });
  expect(calls).toHaveLength(1);
});

it.each([
  [{ forward: true }, 3],
  [{ otherwise: 'skip' }, 1],
] as const)('@OnEvent() with %o gets %i of the events of three nodes', async (options, count) => {
  const { nodes } = await start(define('send', OnEvent('paid'), LeaderOnly(options)));
  nodes.forEach((node, id) => node.get(EventEmitter2).emit('paid', { id }));
  await cluster!.advance(1_000);
  expect(new Set(calls.map((each) => JSON.stringify(each))).size).toBe(count);
  expect(calls).toHaveLength(count);
});

it('rejects a direct call of a listener on a follower', async () => {
  const Service = define('ship', OnStoreWritten(), LeaderOnly());
  const { nodes, leader } = await start(Service);
  await expect(
    nodes.find((node) => node !== leader)!.get(Service)['ship']!({ key: 'a' }),
  ).rejects.toMatchObject({
    code: 'CLUSTER_NOT_LEADER',
  });
});

it.each([
  ['skip', 0],
  ['throw', 2],
] as const)(
  "runs a handler of messages with otherwise: '%s' on the leader, and reports %i refusals",
  async (otherwise, count) => {
    const { nodes } = await start(define('mail', OnClusterMessage('paid'), LeaderOnly({ otherwise })));
    const errors: unknown[] = [];
    for (const node of nodes)
      node.get(ClusterEvents).subscribe('handlerFailed', ({ error }) => errors.push(error));
    const bus = nodes[0]!.get(ClusterBus);
    bus.publish('paid', 1);
    await cluster!.finish(bus.request(LEADER, 'paid', 2));
    await cluster!.advance(100);
    expect(calls).toHaveLength(2);
    expect(errors).toMatchObject(Array.from({ length: count }, () => ({ code: 'CLUSTER_NOT_LEADER' })));
  },
);
