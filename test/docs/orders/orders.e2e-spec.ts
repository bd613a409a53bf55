import { randomUUID } from 'node:crypto';
import { Test } from '@nestjs/testing';
import { CLUSTER_OPTIONS, ClusterCrons } from '@nest-cluster/core';
import { eventually } from '@nest-cluster/testing';
import { AppModule, Orders } from './app.module.js';

it('expires an order that was not paid', async () => {
  const module = await Test.createTestingModule({ imports: [AppModule] })
    .overrideProvider(CLUSTER_OPTIONS)
    .useValue({
      engine: process.env['TEST_DATABASE_URL'], // the database that your ORM uses in tests
      schedules: 'indexed',
      cluster: `test-${randomUUID()}`, // sees no schedules of other tests
    })
    .compile();
  const app = await module.createNestApplication().init();
  try {
    await app.get(Orders).place(7);
    expect(await app.get(ClusterCrons).listSchedules()).toMatchObject([{ name: 'order-7' }]);
    await app.get(ClusterCrons).run('expire', 'order-7'); // instead of waiting for 15 minutes
    await eventually('the order has expired', () => app.get(Orders).isExpired(7), 30_000);
  } finally {
    await app.close();
  }
}, 60_000);
