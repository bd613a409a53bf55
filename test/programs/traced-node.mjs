// A node with the SDK of OpenTelemetry from the folder SDK, and its instrumentations of the drivers. It is controlled like store-node.mjs.
import 'reflect-metadata';
import { createRequire } from 'node:module';
import { NestFactory } from '@nestjs/core';
import * as nc from '@nest-cluster/core';

const { SDK, CLUSTER_ENGINE: url } = process.env;
const load = (name) => createRequire(`${SDK}/`)(`@opentelemetry/${name}`);
const { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } = load('sdk-trace-node');
const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
new (load('instrumentation-pg').PgInstrumentation)().enable();
new (load('instrumentation-ioredis').IORedisInstrumentation)({ requireParentSpan: false }).enable();
const tracer = load('api').trace.getTracer('shop');
const inSpan = (name, work) => tracer.startActiveSpan(name, (span) => work().finally(() => span.end()));

// The instrumentations see only `require()`.
const isPostgres = url.startsWith('postgres');
const driver = createRequire(import.meta.url)(isPostgres ? 'pg' : 'ioredis');
const client = await inSpan('start', async () => {
  const made = isPostgres ? new driver.Client(url) : new driver.Redis(url, { lazyConnect: true });
  await made.connect();
  return made;
});
const query = () => (isPostgres ? client.query('select 1') : client.get('price'));

class Orders {
  async ship({ attempt }) {
    await query();
    if (attempt === 1) throw new Error('busy');
  }
  listen() {
    return inSpan('listener', query);
  }
}
for (const [name, decorator] of [
  ['ship', nc.OnClusterSchedule('ship', { attempts: 5, backoffMs: 10 })],
  ['listen', nc.OnStoreWritten('order')],
  ['listen', nc.OnClusterMessage('ordered')],
])
  decorator(Orders.prototype, name, Object.getOwnPropertyDescriptor(Orders.prototype, name));

const root = { module: class App {}, imports: [nc.ClusterModule.forRoot()], providers: [Orders] };
const app = await NestFactory.createApplicationContext(root, { logger: false });
const crons = app.get(nc.ClusterCrons);
process.once('disconnect', () => process.exit(0));

const acts = {
  state: () => ({ state: app.get(nc.Cluster).state, ready: app.get(nc.ClusterStore).ready }),
  crons: (call, ...args) => crons[call](...args),
  request: (name, call, ...args) => inSpan(name, () => crons[call](...args)),
  notify: () =>
    inSpan('notify', async () => {
      await app.get(nc.ClusterStore).set('order', 1);
      app.get(nc.ClusterBus).publish('ordered', 1);
    }),
  commit: (name) =>
    inSpan('transaction', async () => {
      await client.query('begin');
      await inSpan(name, () => crons.schedule('ship', { name, delay: 0 }, { transaction: client }));
      await client.query('commit');
    }),
  spans: () =>
    exporter.getFinishedSpans().map((span) => ({
      ...span.spanContext(),
      name: span.name,
      parent: span.parentSpanContext?.spanId,
      links: span.links.map(({ context }) => context),
      isOfDriver: span.instrumentationScope.name.includes('instrumentation'),
    })),
};
process.on('message', async ({ id, act, args }) =>
  process.send({ id, result: (await acts[act](...args)) ?? null }),
);
