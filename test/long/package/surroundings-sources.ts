/** Programs and configurations for the test of bundlers and process managers. */
export const MAIN = `import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterModule, ClusterStore, gossip } from '@nest-cluster/core';

const { CLUSTER_SIZE = '1', GOSSIP_PORT, NODE_APP_INSTANCE = '0', STAYS } = process.env;
const size = Number(CLUSTER_SIZE);
const strategy = gossip({ port: Number(GOSSIP_PORT), interface: '127.0.0.1' });
class App {}
Module({ imports: [ClusterModule.forRoot(strategy, { cluster: 'surroundings', size })] })(App);

async function main() {
  const app = await NestFactory.createApplicationContext(App, { logger: ['warn', 'error'], abortOnError: false });
  app.enableShutdownHooks();
  const [cluster, store] = [app.get(Cluster), app.get(ClusterStore)];
  await store.whenReady();
  await store.set('instance-' + NODE_APP_INSTANCE, true);
  const look = () => {
    if (cluster.state !== 'green') return;
    if (STAYS) return console.log('instance ' + NODE_APP_INSTANCE + ' state green, written by ' + store.size);
    console.log('state green, thread ' + (process.getActiveResourcesInfo().includes('MessagePort') ? 'worker' : 'main'));
    clearInterval(timer);
    void app.close();
  };
  const timer = setInterval(look, 100);
}

main().catch((error) => {
  console.log('START FAILS: ' + error.message);
  process.exit(1);
});
`;

/** One node with the SDK of OpenTelemetry. It prints the spans of a request to itself, each with its parent. */
export const TRACED = `import 'reflect-metadata';
import { context, propagation, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-base';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterBus, ClusterModule, gossip } from '@nest-cluster/core';

const exporter = new InMemorySpanExporter();
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }));

class App {}
const strategy = gossip({ port: Number(process.env.GOSSIP_PORT), interface: '127.0.0.1' });
const options = { cluster: 'traced', name: 'a', size: 1 };
Module({ imports: [ClusterModule.forRoot(strategy, options)] })(App);
const app = await NestFactory.createApplicationContext(App, { logger: ['error'] });
const bus = app.get(ClusterBus);
bus.handle('count', () => 3);
await bus.request('a', 'count');
const spans = exporter.getFinishedSpans();
const nameOf = (id) => spans.find((span) => span.spanContext().spanId === id)?.name ?? 'none';
console.log('spans: ' + spans.map(({ name, parentSpanContext: parent }) => name + ' in ' + nameOf(parent?.spanId)).join(', '));
await app.close();
`;

/** Optional dependencies of Nest. */
const OPTIONAL = `const optional = ['@nestjs/microservices', '@nestjs/websockets', '@nestjs/platform-express', 'class-validator',
  'class-transformer', '@grpc', '@nest-cluster/kubernetes', 'cache-manager', '@fastify', 'ioredis', 'kafkajs', 'mqtt', 'nats', 'amqplib'];
`;

export const ESBUILD = `import { build } from 'esbuild';
${OPTIONAL}
const [outdir, format] = process.argv.slice(2);
const esm = format === 'esm';
const banner = esm ? { js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);" } : {};
const common = { bundle: true, platform: 'node', logLevel: 'error', external: optional.flatMap((name) => [name, name + '/*']) };
await build({ ...common, entryPoints: ['main.mjs'], format, banner, outfile: outdir + (esm ? '/main.mjs' : '/main.js') });
await build({
  ...common,
  entryPoints: { 'nest-cluster-worker': '@nest-cluster/core/worker' },
  format: 'cjs',
  outdir,
});
`;

export const WEBPACK = `import webpack from 'webpack';
${OPTIONAL}
const [path] = process.argv.slice(2);
const isOptional = (request) => optional.some((name) => request === name || request.startsWith(name + '/'));
const configuration = {
  mode: 'production',
  target: 'node',
  context: process.cwd(),
  entry: { main: './main.mjs', 'nest-cluster-worker': '@nest-cluster/core/worker' },
  output: { path, filename: '[name].js' },
  optimization: { minimize: false },
  externals: [({ request }, done) => (isOptional(request) ? done(null, 'commonjs ' + request) : done())],
};
await new Promise((resolve, reject) =>
  webpack(configuration, (error, stats) => {
    if (error || stats.hasErrors()) reject(error ?? new Error(stats.toString('errors-only')));
    else resolve();
  }),
);
`;

/** rspack has the interface of webpack. */
export const RSPACK = WEBPACK.replace(
  "import webpack from 'webpack'",
  "import { rspack as webpack } from '@rspack/core'",
);

export const OWN_WORKER = `console.log('state green, thread own');
setInterval(() => {}, 1000);
`;

export const PM2 = `module.exports = { apps: [{ name: 'surroundings', script: './main.mjs', instances: 3, exec_mode: 'cluster' }] };
`;
