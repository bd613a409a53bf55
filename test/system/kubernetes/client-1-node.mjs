// A node that finds its peers and its Lease through the API server of KUBECONFIG. It reports what it sees to its parent.
import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterLeadership, ClusterModule } from '@nest-cluster/core';
import { kubernetes, kubernetesLease } from '@nest-cluster/kubernetes';

const leadership = { provider: kubernetesLease({ name: 'shop', leaseSeconds: 4 }) };
const imports = [ClusterModule.forRoot(kubernetes({ selector: 'app=shop', lookup: 'pods' }), { leadership })];
const app = await NestFactory.createApplicationContext(
  { module: class App {}, imports },
  { logger: ['warn', 'error'] },
);
app.enableShutdownHooks();
const report = () =>
  process.send({ members: app.get(Cluster).nodes.length, leads: app.get(ClusterLeadership).isLeader() });
setInterval(report, 100);
process.on('disconnect', () => process.exit(1));
