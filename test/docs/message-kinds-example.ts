import { LEADER, keyOf, type ClusterBus } from '@nest-cluster/core';

export async function example(bus: ClusterBus): Promise<object> {
  bus.publish('price.changed', { id: 7 }); // to all nodes
  const count = await bus.request(LEADER, 'orders.count'); // to the leader
  const basket = await bus.request(keyOf('basket:7'), 'basket.read'); // always to the same node for one key
  const { answers, missing } = await bus.ask('cache.size'); // to all nodes, with the answer of each
  return { count, basket, answers, missing };
}
