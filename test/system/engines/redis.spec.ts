/** Leadership and discovery by a real Redis server (L1, L3, L4, L6, L7, D1–D4). Its restarts lose all data. */
import { randomUUID } from 'node:crypto';
import { Logger } from '@nestjs/common';
import { contactRegistry, leaseServer } from '@nest-cluster/redis/internal';
import {
  contactRegistryConformance,
  leadershipConformance,
  leaseServerConformance,
} from '@nest-cluster/testing';
import { leaseMsFor, releaseFirstLease } from './first-lease.js';
import { CLIENTS, RedisRig } from './redis-rig.js';
import { describeRedis, startRedis } from './redis-server.js';
import type { ServerProcess } from './server-process.js';

describeRedis('Redis', () => {
  let server: ServerProcess;

  beforeAll(async () => {
    Logger.overrideLogger(false);
    server = await startRedis();
  });
  afterAll(async () => {
    Logger.overrideLogger(['log', 'warn', 'error']);
    await server.close();
  });

  for (const library of ['ioredis', 'redis'] as const)
    leaseServerConformance(`Redis by ${library}`, () => {
      const rig = new RedisRig(server, library);
      return {
        connect: async () => leaseServer(await rig.options(), {}, 'shop'),
        cutReplica: () => rig.cutReplica(),
        close: () => rig.close(),
      };
    });

  contactRegistryConformance('redis', () => {
    // Without a proxy, whose sockets would count as resources of the strategy.
    const options = { client: CLIENTS.redis(server.port), prefix: randomUUID() };
    return {
      connect: (cluster) => contactRegistry(options, {}, cluster),
      outage: { begin: () => server.signal('SIGSTOP'), end: () => server.signal('SIGCONT') },
    };
  });

  leadershipConformance('Redis', async (test) => {
    const rig = new RedisRig(server, 'ioredis', leaseMsFor(test));
    await releaseFirstLease(await leaseServer(await rig.options(), {}, 'conformance'));
    return rig;
  });
});
