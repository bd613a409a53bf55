/**
 * The API servers for Kubernetes tests. The fake is always there. The real one is that of the cluster in
 * `KUBECONFIG` with `NEST_CLUSTER_E2E=1`, otherwise a `LocalCluster` if its programs are installed.
 */
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LoadKubeConfig } from '@nest-cluster/kubernetes';
import { FakeKubernetes, type PolicyRule } from '@nest-cluster/testing';
import { load, podAccess, sender, type PodAccess, type Send } from './kubeconfig.js';
import { canRunCluster, LocalCluster } from './local-cluster.js';
import { manifests, only, type Manifest } from './manifests.js';

/** A server with a namespace for one test, and the access of a pod in it. */
export interface ApiServer extends Omit<PodAccess, 'setToken'> {
  readonly namespace: string;
  /** Sends requests with all rights. */
  readonly send: Send;
  /** With all rights. */
  readonly adminConfig: LoadKubeConfig;
  /** Replaces the token of the pod. */
  rotateToken(): Promise<void>;
  /** Replaces the rules of the pod's Role. */
  setRules(rules: readonly PolicyRule[]): Promise<void>;
  close(): Promise<void>;
}

export interface FakeApiServer extends ApiServer {
  readonly fake: FakeKubernetes;
}

export async function fakeApiServer(namespace = 'shop'): Promise<FakeApiServer> {
  const fake = new FakeKubernetes();
  fake.namespaces = new Set([namespace]);
  await fake.listen();
  const folder = await mkdtemp(join(tmpdir(), 'kubernetes-'));
  const caData = Buffer.from(fake.certificate.cert).toString('base64');
  const access = await podAccess(folder, { server: fake.url, caData }, namespace, fake.issueToken());
  return {
    ...access,
    fake,
    namespace,
    adminConfig: access.kubeConfig,
    send: sender(access.kubeConfig),
    setRules: (rules) => Promise.resolve(void (fake.rights.rules = rules)),
    // The old one becomes invalid.
    rotateToken: async () => {
      fake.revokeTokens();
      await access.setToken(fake.issueToken());
    },
    close: async () => {
      await fake.close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

const external = process.env['NEST_CLUSTER_E2E'] === '1' ? process.env['KUBECONFIG'] : undefined;
let local: Promise<LocalCluster> | undefined;

/** Started once for each test file. */
export function localCluster(): Promise<LocalCluster> {
  local ??= LocalCluster.start();
  return local;
}

afterAll(async () => (await local)?.close());

/** The pod has the rights of `deploy/deployment/role.yaml` for the Lease `shop`. */
export async function realApiServer(): Promise<ApiServer> {
  const admin = external === undefined ? (await localCluster()).kubeConfig : load(external);
  const namespace = `nest-cluster-${randomBytes(4).toString('hex')}`;
  const send = sender(admin);
  const create = async (path: string, object: object): Promise<unknown> => {
    const { status, object: created } = await send('POST', path, object);
    if (status !== 201) throw new Error(`${path} was not created: ${status} ${created.message}`);
    return created;
  };
  await create('/api/v1/namespaces', { metadata: { name: namespace } });
  const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`;
  await create(accounts, { metadata: { name: 'demo' } });
  const [role, binding] = rolesOf('shop');
  const roles = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}/roles`;
  await create(roles, role);
  await create(roles.replace(/roles$/, 'rolebindings'), binding);
  const newToken = async (): Promise<string> => {
    const { status } = (await create(`${accounts}/demo/token`, {})) as { status: { token: string } };
    return status.token;
  };
  const folder = await mkdtemp(join(tmpdir(), 'kubernetes-'));
  const cluster = await clusterOf(admin);
  const access = await podAccess(folder, cluster, namespace, await newToken());
  return {
    ...access,
    namespace,
    adminConfig: admin,
    send,
    setRules: async (rules) => {
      const { status } = await send('PUT', `${roles}/demo`, { ...role, rules });
      if (status !== 200) throw new Error(`the Role was not replaced: ${status}`);
    },
    rotateToken: async () => await access.setToken(await newToken()),
    // The controller manager of a complete cluster deletes the content. The namespace is not used again, so
    // the test does not wait for that.
    close: async () => {
      await rm(folder, { recursive: true, force: true });
      const { status } = await send('DELETE', `/api/v1/namespaces/${namespace}`);
      if (status >= 300) throw new Error(`namespace ${namespace} was not removed: ${status}`);
    },
  };
}

export const hasRealServer = external !== undefined || canRunCluster;
/** The real server can be suspended and killed. */
export const hasLocalCluster = external === undefined && canRunCluster;

/** For `describe.each`: the same tests with each server. */
export const SERVERS: readonly (readonly [string, () => Promise<ApiServer>])[] = [
  ['a fake API server', () => fakeApiServer()],
  ...(hasRealServer ? [['a real API server', realApiServer] as const] : []),
];

/** The real server if there is one. For tests that take long. */
export const apiServer = hasRealServer ? realApiServer : (): Promise<ApiServer> => fakeApiServer();

/** The Role of the Deployment and its binding, for the Lease with this name. */
function rolesOf(lease: string): readonly [Manifest, Manifest] {
  const all = manifests('deployment');
  const [role, binding] = [only(all, 'Role'), only(all, 'RoleBinding')];
  const rules = role['rules'] as readonly { readonly resourceNames?: readonly string[] }[];
  const renamed = rules.map((rule) => (rule.resourceNames ? { ...rule, resourceNames: [lease] } : rule));
  return [{ ...role, rules: renamed }, binding];
}

async function clusterOf(admin: LoadKubeConfig) {
  const cluster = (await admin()).getCurrentCluster();
  if (cluster === null) throw new Error('KUBECONFIG has no current context');
  return cluster;
}
