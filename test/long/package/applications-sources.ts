/** Applications that use nest-cluster together with common libraries. Each prints one result. */

/** Name of the library, program, and its result. */
export const APPLICATIONS: readonly (readonly [string, string, unknown])[] = [
  [
    'CQRS',
    `import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { CommandBus, CommandHandler, CqrsModule } from '@nestjs/cqrs';
import { LeaderOnly } from '@nest-cluster/core';
import { Node, report } from './kit.js';

class Bill {}
@CommandHandler(Bill)
class BillHandler {
  @LeaderOnly()
  async execute() { return 'billed'; }
}
@Module({ imports: [Node, CqrsModule.forRoot()], providers: [BillHandler] })
class App {}
const app = await NestFactory.createApplicationContext(App, { logger: ['error'] });
await app.init();
await report(app, () => app.get(CommandBus).execute(new Bill()));
`,
    'billed',
  ],
  [
    'config',
    `import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { Cluster, ClusterModule, gossip, type ClusterOptions } from '@nest-cluster/core';
import { report } from './kit.js';

const load = () => ({ cluster: { cluster: 'configured', size: 1 } });
const port = Number(process.env.GOSSIP_PORT);
@Module({
  imports: [
    ConfigModule.forRoot({ load: [load], isGlobal: true, ignoreEnvFile: true }),
    ClusterModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config: ConfigService) => ({ strategy: gossip({ port, interface: '127.0.0.1' }), ...config.get<ClusterOptions>('cluster') }),
    }),
  ],
})
class App {}
const app = await NestFactory.createApplicationContext(App, { logger: ['error'] });
await report(app, () => app.get(Cluster).size.expected);
`,
    1,
  ],
  [
    'throttler',
    `import { Controller, Get, Module } from '@nestjs/common';
import { APP_GUARD, NestFactory } from '@nestjs/core';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { LeaderOnly } from '@nest-cluster/core';
import { get, Node, report } from './kit.js';

@Controller()
class Routes {
  @Get()
  @LeaderOnly()
  get() { return 'led'; }
}
@Module({
  imports: [Node, ThrottlerModule.forRoot([{ ttl: 60_000, limit: 1 }])],
  controllers: [Routes],
  providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }],
})
class App {}
const app = await NestFactory.create(App, { logger: false });
await app.listen(0, '127.0.0.1');
const url = await app.getUrl();
await report(app, async () => [await get(url), (await get(url)).slice(0, 3)]);
`,
    ['200 led', '429'],
  ],
  [
    'cache-manager',
    `import { Controller, Get, Module, UseInterceptors } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { CacheInterceptor, CacheModule } from '@nestjs/cache-manager';
import { LeaderOnly } from '@nest-cluster/core';
import { get, Node, report } from './kit.js';

let calls = 0;
@Controller()
@UseInterceptors(CacheInterceptor)
class Routes {
  @Get()
  @LeaderOnly()
  get() { return 'call ' + ++calls; }
}
@Module({ imports: [Node, CacheModule.register({ ttl: 60_000 })], controllers: [Routes] })
class App {}
const app = await NestFactory.create(App, { logger: ['error'] });
await app.listen(0, '127.0.0.1');
const url = await app.getUrl();
await report(app, async () => [await get(url), await get(url)]);
`,
    ['200 call 1', '200 call 1'],
  ],
  [
    'GraphQL',
    `import { Module, type INestApplication } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ApolloDriver, type ApolloDriverConfig } from '@nestjs/apollo';
import { GraphQLModule, Query, Resolver } from '@nestjs/graphql';
import { ClusterLeadership, ClusterModule, LeaderOnly, gossip } from '@nest-cluster/core';
import { report } from './kit.js';

@Resolver()
class Reports {
  @Query(() => String)
  @LeaderOnly()
  latest() { return 'report'; }
}
@Module({
  imports: [
    ClusterModule.forRoot(gossip({ port: Number(process.env.GOSSIP_PORT), interface: '127.0.0.1' }), { size: 2 }),
    GraphQLModule.forRoot<ApolloDriverConfig>({ driver: ApolloDriver, autoSchemaFile: true }),
  ],
  providers: [Reports],
})
class App {}
const start = () => NestFactory.create(App, { logger: ['error'] }).then((app) => app.listen(0, '127.0.0.1').then(() => app));
const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"query":"{ latest }"}' };
const ask = async (app: INestApplication) => (await fetch((await app.getUrl()) + '/graphql', request)).json();
const apps = [await start(), await start()];
while (!apps.every((app) => app.get(ClusterLeadership).leader)) await new Promise((resolve) => setTimeout(resolve, 20));
const [leader, follower] = apps[0].get(ClusterLeadership).isLeader() ? apps : apps.reverse();
await report(leader, async () => {
  const { data } = await ask(leader);
  const { errors: [{ extensions }] } = await ask(follower);
  await follower.close();
  return [data, extensions.code, extensions.leader === leader.get(ClusterLeadership).leader?.name];
});
`,
    [{ latest: 'report' }, 'CLUSTER_NOT_LEADER', true],
  ],
  [
    'socket.io',
    `import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { io } from 'socket.io-client';
import { LeaderOnly } from '@nest-cluster/core';
import { Node, report } from './kit.js';

@WebSocketGateway()
class Chat {
  @SubscribeMessage('ask')
  @LeaderOnly()
  ask() { return 'answer'; }
}
@Module({ imports: [Node], providers: [Chat] })
class App {}
const app = await NestFactory.create(App, { logger: ['error'] });
await app.listen(0, '127.0.0.1');
const socket = io(await app.getUrl());
await report(app, async () => {
  const answer = await socket.emitWithAck('ask', {});
  socket.close();
  return answer;
});
`,
    'answer',
  ],
  [
    'pino',
    `import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Logger, LoggerModule } from 'nestjs-pino';
import { Node, report } from './kit.js';

const lines: string[] = [];
const stream = { write: (line: string) => void lines.push(line) };
@Module({ imports: [Node, LoggerModule.forRoot({ pinoHttp: [{}, stream] })] })
class App {}
const app = await NestFactory.create(App, { bufferLogs: true });
app.useLogger(app.get(Logger));
await app.init();
await report(app, () => lines.some((line) => line.includes('"context":"Cluster"')));
`,
    true,
  ],
  [
    'winston',
    `import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { WinstonModule } from 'nest-winston';
import { Writable } from 'node:stream';
import { transports } from 'winston';
import { Node, report } from './kit.js';

const lines: string[] = [];
const stream = new Writable({ write: (line, _, done) => (lines.push(String(line)), done()) });
@Module({ imports: [Node] })
class App {}
const logger = WinstonModule.createLogger({ transports: [new transports.Stream({ stream })] });
const app = await NestFactory.create(App, { logger });
await app.init();
await report(app, () => lines.some((line) => line.includes('"context":"Cluster"')));
`,
    true,
  ],
  [
    'nestjs-cls',
    `import { Controller, Get, Inject, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClsModule, ClsService } from 'nestjs-cls';
import { LeaderOnly } from '@nest-cluster/core';
import { get, Node, report } from './kit.js';

@Controller()
class Routes {
  constructor(@Inject(ClsService) private readonly cls: ClsService) {}
  @Get()
  @LeaderOnly()
  get() { return this.cls.get('user'); }
}
const setup = (cls: ClsService) => cls.set('user', 'ada');
@Module({ imports: [Node, ClsModule.forRoot({ global: true, middleware: { mount: true, setup } })], controllers: [Routes] })
class App {}
const app = await NestFactory.create(App, { logger: ['error'] });
await app.listen(0, '127.0.0.1');
await report(app, async () => get(await app.getUrl()));
`,
    '200 ada',
  ],
  [
    'nest-commander',
    `import { Module } from '@nestjs/common';
import { Command, CommandFactory, CommandRunner } from 'nest-commander';
import { ClusterModule, gossip } from '@nest-cluster/core';

@Command({ name: 'tell', options: { isDefault: true } })
class Tell extends CommandRunner {
  async run() { console.log('result "told"'); }
}
const strategy = gossip({ port: Number(process.env.GOSSIP_PORT), interface: '127.0.0.1' });
@Module({ imports: [ClusterModule.forRoot(strategy, { role: 'observer' })], providers: [Tell] })
class App {}
await CommandFactory.run(App, { logger: ['error'] });
`,
    'told',
  ],
];
