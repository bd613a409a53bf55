import { ClusterCrons } from '@nest-cluster/core';
import { ClusterTestingModule, MemoryTransaction } from '@nest-cluster/testing';

it('keeps only the schedule of the committed order', async () => {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    options: { schedules: 'indexed' },
    module: (clusterModule) => ({ imports: [clusterModule] }),
  });
  try {
    const crons = cluster.node('node-1').get(ClusterCrons);
    const [placed, declined] = [new MemoryTransaction(), new MemoryTransaction()];
    await crons.schedule('expire', { name: 'order-1', delay: '15m' }, { transaction: placed });
    await crons.schedule('expire', { name: 'order-2', delay: '15m' }, { transaction: declined });
    placed.commit();
    declined.rollback();
    expect(await crons.listSchedules()).toMatchObject([{ name: 'order-1' }]);
  } finally {
    await cluster.close();
  }
});
