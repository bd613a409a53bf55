/** The conformance suites with clusters of etcd and NATS servers. */
import { Logger } from '@nestjs/common';
import { etcdConformance, etcdStoreConformance } from '../../system/engines/etcd-conformance.js';
import { describeEtcd, startEtcdCluster } from '../../system/engines/etcd-server.js';
import { natsConformance, natsStoreConformance } from '../../system/engines/nats-conformance.js';
import { describeNats, startNatsCluster } from '../../system/engines/nats-server.js';
import type { ServerProcess } from '../../system/engines/server-process.js';

beforeAll(() => Logger.overrideLogger(false));
afterAll(() => Logger.overrideLogger(['log', 'warn', 'error']));

for (const { group, start, suites } of [
  { group: describeEtcd, start: startEtcdCluster, suites: [etcdConformance, etcdStoreConformance] },
  { group: describeNats, start: startNatsCluster, suites: [natsConformance, natsStoreConformance] },
])
  group('three servers', () => {
    let servers: readonly ServerProcess[] = [];

    beforeAll(async () => void (servers = await start(3)));
    afterAll(() => Promise.all(servers.map((server) => server.close())));

    for (const suite of suites) suite(() => servers);
  });
