// Uses each peer dependency once, in a folder with other versions than the repository has. The arguments are the parts to run.
import 'reflect-metadata';
import { deepEqual, equal } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { NestFactory } from '@nestjs/core';
import { firstValueFrom } from 'rxjs';
import * as core from '@nest-cluster/core';

const { REDIS_URL, DATABASE_URL } = process.env;

const moduleOf = (imports, providers = []) => ({ module: class App {}, imports, providers });
const TOKEN = 'TheTokenOfThisTestOnly0123456789abcdef';
const QUIET = { logger: ['error'], abortOnError: false };

async function until(condition) {
  while (!(await condition())) await sleep(20);
}

/** Leads, and writes an entry. */
async function run(cluster) {
  const app = await NestFactory.createApplicationContext(moduleOf([cluster]), QUIET);
  const store = app.get(core.ClusterStore);
  await store.whenReady();
  await store.set('a', new Uint8Array([0, 255]));
  deepEqual((await store.read('a')).value, new Uint8Array([0, 255]));
  await until(() => app.get(core.ClusterLeadership).isLeader());
  await app.close();
}

async function runWith(system, access) {
  const own = await import(`@nest-cluster/${system}`);
  await run(
    core.ClusterModule.forRoot(own[system](access), {
      leadership: own[`${system}Lease`](access),
      store: own[`${system}Store`](access),
    }),
  );
}

const alone = (options) =>
  core.ClusterModule.forRoot({ strategy: { name: 'none', discover: async () => [] }, ...options });

/** A server on loopback that sends these answers in turn. */
async function answering(...answers) {
  const server = createServer((_, response) => response.end(answers.shift())).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

const PARTS = {
  redisUrl: () => runWith('redis', { url: REDIS_URL }),
  postgresUrl: () => runWith('postgres', { url: DATABASE_URL }),
  nodeRedis: async () =>
    runWith('redis', { client: (await import('redis')).createClient({ url: REDIS_URL }) }),
  postgresJs: async () => runWith('postgres', { client: (await import('postgres')).default(DATABASE_URL) }),

  async cron() {
    let runs = 0;
    class Jobs {
      run() {
        runs++;
      }
    }
    // Version 2 has no month 12.
    core.ClusterCron('* * * * 1-12 *', { name: 'job' })(
      Jobs.prototype,
      'run',
      Object.getOwnPropertyDescriptor(Jobs.prototype, 'run'),
    );
    const app = await NestFactory.createApplicationContext(moduleOf([alone()], [Jobs]), QUIET);
    await until(() => runs > 0);
    await app.close();
  },

  async aws() {
    const { ec2Tags, ecsService } = await import('@nest-cluster/aws');
    const [{ EC2 }, { ECS }] = [await import('@aws-sdk/client-ec2'), await import('@aws-sdk/client-ecs')];
    const at = (endpoint) => ({
      endpoint,
      region: 'eu-west-1',
      credentials: { accessKeyId: 'a', secretAccessKey: 'a' },
    });
    const instance =
      '<instancesSet><item><privateIpAddress>127.0.0.2</privateIpAddress></item></instancesSet>';
    const task = {
      desiredStatus: 'RUNNING',
      containers: [{ networkInterfaces: [{ privateIpv4Address: '127.0.0.2' }] }],
    };
    const ec2 = new EC2(
      at(await answering(`<Response><reservationSet><item>${instance}</item></reservationSet></Response>`)),
    );
    const ecs = new ECS(at(await answering('{"taskArns":["a"]}', JSON.stringify({ tasks: [task] }))));
    for (const strategy of [
      ec2Tags({ tag: 'cluster', value: 'shop', client: ec2 }),
      ecsService({ service: 'shop', client: ecs }),
    ])
      deepEqual(await strategy.create({}).discover(AbortSignal.timeout(30_000)), ['127.0.0.2:45893']);
  },

  async kubernetes() {
    const server = new (await import('@nest-cluster/testing')).FakeKubernetes();
    await server.listen();
    const config = new (await import('@kubernetes/client-node')).KubeConfig();
    const caData = Buffer.from(server.certificate.cert).toString('base64');
    config.loadFromClusterAndUser(
      { name: 'fake', server: server.url, caData },
      { name: 'pod', token: server.issueToken() },
    );
    const { kubernetesLease } = await import('@nest-cluster/kubernetes');
    const leadership = kubernetesLease({ namespace: 'shop', leaseSeconds: 2, kubeConfig: () => config });
    const app = await NestFactory.createApplicationContext(moduleOf([alone({ leadership })]), QUIET);
    await until(() => app.get(core.ClusterLeadership).isLeader());
    await app.close();
  },

  async testingModule() {
    const { Test } = await import('@nestjs/testing');
    const management = (await import('@nest-cluster/management')).ClusterManagementModule.forRoot({
      token: TOKEN,
    });
    const module = await Test.createTestingModule({ imports: [alone(), management] }).compile();
    const app = module.createNestApplication(QUIET);
    await app.listen(0, '127.0.0.1');
    equal((await fetch(`${await app.getUrl()}/cluster`, { method: 'PATCH' })).status, 405);
    await app.close();
  },

  async adapters() {
    const own = {};
    for (const name of [
      'graphql',
      'management',
      'microservices',
      'prometheus',
      'session',
      'socket-io',
      'terminus',
      'throttler',
    ])
      Object.assign(own, await import(`@nest-cluster/${name}`));
    const { HealthCheckService, TerminusModule } = await import('@nestjs/terminus');
    const { PrometheusModule } = await import('@willsoto/nestjs-prometheus');
    const { ThrottlerGuard, ThrottlerModule } = await import('@nestjs/throttler');
    const { SwaggerModule } = await import('@nestjs/swagger');
    const useFactory = (store, cluster) => ({
      throttlers: [{ limit: 1, ttl: 600_000 }],
      storage: new own.ClusterThrottlerStorage(store, cluster),
    });
    const imports = [
      alone(),
      TerminusModule,
      PrometheusModule.register(),
      own.ClusterMetricsModule.forRoot(),
      own.ClusterManagementModule.forRoot({ token: TOKEN }),
      ThrottlerModule.forRootAsync({ inject: [core.ClusterStore, core.Cluster], useFactory }),
    ];
    const app = await NestFactory.create(
      moduleOf(imports, [
        own.ClusterHealthIndicator,
        own.ClusterPubSub,
        { provide: 'APP_GUARD', useClass: ThrottlerGuard },
      ]),
      QUIET,
    );
    const bus = app.get(core.ClusterBus);
    const server = new own.ClusterServer(bus);
    server.addHandler('double', async (number) => 2 * number);
    app.connectMicroservice({ strategy: server });
    await app.startAllMicroservices();
    await app.listen(0, '127.0.0.1');
    await app.get(core.ClusterStore).whenReady();
    const metrics = `${await app.getUrl()}/metrics`;
    equal((await (await fetch(metrics)).text()).includes('cluster_'), true);
    equal((await fetch(metrics)).status, 429);
    equal('/cluster' in SwaggerModule.createDocument(app, { info: {} }).paths, true);
    const health = await app
      .get(HealthCheckService)
      .check([() => app.get(own.ClusterHealthIndicator).isLive('cluster')]);
    equal(health.status, 'ok');
    equal(await firstValueFrom(new own.ClusterClient(bus).send('double', 2)), 4);
    const sessions = new own.ClusterSessions(app.get(core.ClusterStore));
    await promisify(sessions.set).call(sessions, '7', { cookie: { originalMaxAge: null }, user: 'ada' });
    equal((await promisify(sessions.load).call(sessions, '7')).user, 'ada');
    const pubSub = app.get(own.ClusterPubSub);
    let heard;
    void pubSub
      .asyncIterableIterator('topic')
      .next()
      .then(({ value }) => (heard = value));
    await until(() => pubSub.publish('topic', 'news').then(() => heard === 'news'));
    const io = new own.ClusterIoAdapter(app).createIOServer(0);
    const socket = (await import('socket.io-client')).io(await app.getUrl());
    await new Promise((resolve) => socket.on('question', (answer) => answer('yes')).on('connect', resolve));
    deepEqual(await io.timeout(30_000).emitWithAck('question'), ['yes']);
    socket.close();
    await app.close();
  },
};

for (const part of process.argv.slice(2)) {
  await (PARTS[part]?.() ?? run((await import(part)).cluster));
  console.log(part);
}
// The examples do not close their clients.
process.exit();
