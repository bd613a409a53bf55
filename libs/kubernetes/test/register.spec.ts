import { KubeConfig } from '@kubernetes/client-node';
import { FakeKubernetes, leaseServerConformance } from '@nest-cluster/testing';
import { leaseServer } from '../src/lease/kubernetes-lease.js';

leaseServerConformance('Kubernetes', async () => {
  const server = new FakeKubernetes();
  await server.listen();
  const kubeConfig = (): KubeConfig => {
    const config = new KubeConfig();
    const caData = Buffer.from(server.certificate.cert).toString('base64');
    const token = server.issueToken();
    config.loadFromClusterAndUser(
      { name: 'fake', server: server.url, caData, skipTLSVerify: false },
      { name: 'pod', token },
    );
    return config;
  };
  return {
    connect: () => leaseServer({ namespace: 'shop', kubeConfig }, {}, 'shop'),
    close: () => server.close(),
  };
});
