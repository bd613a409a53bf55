/** Real processes with `kubernetesLease()` and no size, as the Deployment runs them (V7). */
import { fork } from 'node:child_process';
import { apiServer, type ApiServer } from '../../system/kubernetes/api-server.js';
import { DEPLOY_NODE } from '../../support/deploy-hosts.js';
import { Deployment } from '../../support/deployment.js';
import { freePorts } from '../../support/free-port.js';

jest.setTimeout(400_000);

let server: ApiServer;
let nodes: Deployment;

beforeEach(async () => {
  server = await apiServer();
  const port = await freePorts(6, '127.0.0.1');
  nodes = new Deployment(
    {
      addressOf: (host) => `127.0.0.1:${port + host}`,
      start: (host, name, env) =>
        fork(DEPLOY_NODE, [], {
          silent: true,
          env: { ...env, CLUSTER_NODE_NAME: name, CLUSTER_PORT: `${port + host}` },
        }),
    },
    {
      KUBECONFIG: server.kubeConfigFile,
      CLUSTER_BIND: '127.0.0.1',
      CLUSTER_LEADERSHIP: 'kubernetes',
      CLUSTER_KUBERNETES_LEASE: 'shop',
      CLUSTER_KUBERNETES_LEASE_SECONDS: '4',
    },
  );
  await nodes.add(1, 2);
  await nodes.verify();
});

afterEach(async () => {
  await nodes.close();
  await server.close();
});

it('two replicas lose nothing when the leader or the other one is killed, ten times', async () => {
  for (let round = 0; round < 10; round++) {
    const { isLeader } = await nodes.until(1, 'is ready', ({ isReady }) => isReady);
    const victim = isLeader === (round % 2 === 0) ? 1 : 2;
    await nodes.stop('SIGKILL', victim);
    await nodes.verify();
    await nodes.add(victim);
  }
  await nodes.verify();
  expect([...nodes.losses]).toEqual([]);
});

it('one of five nodes continues by itself after the others are killed, and reports that', async () => {
  await nodes.add(3, 4, 5);
  await nodes.stop('SIGKILL', 1, 2, 3, 4);
  await nodes.verify();
  expect([...nodes.losses]).toEqual(['votersLost']);
});
