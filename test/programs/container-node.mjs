// An application with a job and a plain `ClusterModule.forRoot()`. Prints its process id and whether it has started, and ends.
import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import { ClusterCron, ClusterModule } from '@nest-cluster/core';

class Billing {
  charge() {}
}
const charge = Object.getOwnPropertyDescriptor(Billing.prototype, 'charge');
ClusterCron('@daily', { name: 'charge' })(Billing.prototype, 'charge', charge);

const root = { module: class Root {}, imports: [ClusterModule.forRoot()], providers: [Billing] };
try {
  const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
  await app.close();
  console.log(`${process.pid} started`);
} catch (error) {
  console.log(`${process.pid} ${error.code}: ${error.message}`);
}
