// Runs the manual's recipe beside code that throws, and prints what Sentry's SDK hands to its transport.
import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import {
  ClusterBus,
  ClusterCron,
  ClusterCrons,
  ClusterModule,
  OnClusterMessage,
  OnClusterSchedule,
} from '@nest-cluster/core';

const [sdk, recipe] = process.argv.slice(2);
const Sentry = await import(sdk);
const located = recipe.replace(
  /from ['"](.+)['"]/g,
  (_, name) => `from '${name === '@sentry/nestjs' ? sdk : import.meta.resolve(name)}'`,
);
const { ErrorReports } = await import(`data:text/javascript,${encodeURIComponent(located)}`);

const reports = {};
async function send([, items]) {
  for (const [{ type }, { tags, exception }] of items) {
    if (type !== 'event') continue;
    const [{ value, stacktrace }] = exception.values;
    reports[tags.source] = [tags.handler, value, stacktrace.frames.at(-1).function];
    if (Object.keys(reports).length === 3)
      process.stdout.write(JSON.stringify(reports), () => process.exit(0));
  }
  return {};
}
Sentry.init({ dsn: 'http://key@127.0.0.1/1', transport: () => ({ send, flush: async () => true }) });

class Shop {
  work({ name, topic }) {
    throw new Error(`${name ?? topic} failed`);
  }
}
const decorators = [
  ClusterCron('* * * * * *', { name: 'invoices' }),
  OnClusterSchedule('charge'),
  OnClusterMessage('price'),
];
Reflect.decorate(decorators, Shop.prototype, 'work', Object.getOwnPropertyDescriptor(Shop.prototype, 'work'));
const imports = [ClusterModule.forRoot({ schedules: 'indexed', waitForQuorum: 'leader' })];
const root = { module: class App {}, imports, providers: [Shop, ErrorReports] };
const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
await app.get(ClusterCrons).schedule('charge', { name: 'order-7', delay: '1s' });
app.get(ClusterBus).publish('price');
