/** A queue whose processor runs on the leader only. */
export const BULLMQ = `import { readFileSync } from 'node:fs';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { BullModule, Processor, WorkerHost } from '@nestjs/bullmq';
import { Queue, type Job } from 'bullmq';
import { LeaderOnly } from '@nest-cluster/core';
import { Node, report } from './kit.js';

const done: string[] = [];

@Processor('bills')
class Bills extends WorkerHost {
  @LeaderOnly()
  async process({ data }: Job<number>): Promise<void> {
    done.push('done ' + data);
  }
}

const connection = { host: '127.0.0.1', port: Number(readFileSync('redis-port', 'utf8')) };

@Module({
  imports: [Node, BullModule.forRoot({ connection }), BullModule.registerQueue({ name: 'bills' })],
  providers: [Bills],
})
class Shop {}

const app = await NestFactory.createApplicationContext(Shop, { logger: false });
const queue = new Queue('bills', { connection });
// The first attempt may come before the election.
const options = { attempts: 20, backoff: 100 };
for (const number of [1, 2]) await queue.add('bill', number, options);
await report(app, async () => {
  while (done.length < 2) await new Promise((resolve) => setTimeout(resolve, 20));
  await queue.close();
  return done.sort();
});
`;

/** For CommonJS, which has no `await` outside of functions. */
export const TS_NODE = `import 'reflect-metadata';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterLeadership, ClusterModule, gossip, LeaderOnly } from '@nest-cluster/core';

@Injectable()
class Jobs {
  constructor(readonly leadership: ClusterLeadership) {}

  @LeaderOnly()
  run(): string {
    return 'done';
  }
}

const strategy = gossip({ port: Number(process.env.GOSSIP_PORT), interface: '127.0.0.1' });

@Module({ imports: [ClusterModule.forRoot(strategy, { size: 1 })], providers: [Jobs] })
class App {}

async function main(): Promise<void> {
  const app = await NestFactory.createApplicationContext(App, { logger: false });
  const jobs = app.get(Jobs);
  while (!jobs.leadership.isLeader()) await new Promise((resolve) => setTimeout(resolve, 20));
  console.log('result ' + JSON.stringify(jobs.run()));
  await app.close();
}
void main();
`;

/** Name, program, and its result, as in `applications-sources.ts`. */
export const MORE_APPLICATIONS: readonly (readonly [string, string, unknown])[] = [
  [
    'schedule and event-emitter',
    `import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Interval, ScheduleModule } from '@nestjs/schedule';
import { LeaderOnly } from '@nest-cluster/core';
import { Node, report } from './kit.js';

@Injectable()
class Jobs {
  constructor(readonly events: EventEmitter2) {}
  @Interval(50)
  @LeaderOnly()
  bill() { this.events.emit('billed', 'by the leader'); }
  @OnEvent('billed')
  @LeaderOnly({ forward: true })
  record(how: string) { this.events.emit('recorded', how); }
}
@Module({ imports: [Node, ScheduleModule.forRoot(), EventEmitterModule.forRoot()], providers: [Jobs] })
class App {}
const app = await NestFactory.createApplicationContext(App, { logger: ['error'] });
await report(app, async () => (await app.get(EventEmitter2).waitFor('recorded'))[0]);
`,
    'by the leader',
  ],
  [
    'microservices over TCP',
    `import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClientProxyFactory, MessagePattern, Transport } from '@nestjs/microservices';
import type { AddressInfo, Server } from 'node:net';
import { firstValueFrom } from 'rxjs';
import { LeaderOnly } from '@nest-cluster/core';
import { get, Node, report } from './kit.js';

@Controller()
class Bills {
  @MessagePattern('bill')
  @LeaderOnly()
  bill(order: string) { return 'billed ' + order; }
}
@Module({ imports: [Node], controllers: [Bills] })
class App {}
const app = await NestFactory.create(App, { logger: ['error'] });
const service = app.connectMicroservice({ transport: Transport.TCP, options: { host: '127.0.0.1', port: 0 } });
await app.startAllMicroservices();
await app.listen(0, '127.0.0.1');
const { port } = service.unwrap<Server>().address() as AddressInfo;
const client = ClientProxyFactory.create({ transport: Transport.TCP, options: { host: '127.0.0.1', port } });
await report(app, async () => {
  const answer = await firstValueFrom(client.send('bill', 'order 1'));
  client.close();
  return answer;
});
`,
    'billed order 1',
  ],
];

const SWC = {
  parser: { syntax: 'typescript', decorators: true },
  transform: { legacyDecorator: true, decoratorMetadata: true },
  target: 'es2022',
};

/** Jest runs ES modules, because Nest 12 has no others. */
export const JEST_CONFIG = {
  extensionsToTreatAsEsm: ['.ts'],
  transform: { '\\.ts$': ['@swc/jest', { jsc: SWC }] },
};

/** A test of an application with a mock, for Jest. */
export const JEST_TEST = `import { Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { ClusterLeadership, ClusterModule, LeaderOnly, gossip } from '@nest-cluster/core';

@Injectable()
class Jobs {
  @LeaderOnly()
  run(): string {
    return 'done';
  }
}

it('runs its job on the leader', async () => {
  const module = await Test.createTestingModule({
    imports: [ClusterModule.forRoot(gossip({ interface: '127.0.0.1' }), { size: 1 })],
    providers: [Jobs],
  })
    .overrideProvider(ClusterLeadership)
    .useValue({ isLeader: () => true })
    .compile();
  const app = await module.init();
  expect(app.get(Jobs).run()).toBe('done');
  await app.close();
});
`;
