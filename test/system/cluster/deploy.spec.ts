/**
 * The manifests and the Dockerfile in `deploy/`. They fit each other, the module and its guarantees (N2, L5).
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadAllYaml, loadYaml } from '@kubernetes/client-node';
import {
  DEPLOY,
  environmentOf,
  manifests,
  only,
  podOf,
  text,
  type Manifest,
} from '../kubernetes/manifests.js';

const root = join(DEPLOY, '..');
const ways = [
  ['statefulset', 'StatefulSet'],
  ['deployment', 'Deployment'],
] as const;

const hasKubectl = spawnSync('kubectl', ['version', '--client']).error === undefined;
// Required in CI.
const itWithKubectl = hasKubectl ? it : it.skip;

describe.each(ways)('deploy/%s', (folder, kind) => {
  const all = manifests(folder);
  const workload = only(all, kind);
  const { spec, container } = podOf(workload);
  const env = new Map((container.env ?? []).map(({ name, value }) => [name, value]));
  const ports = new Map((container.ports ?? []).map(({ name, containerPort }) => [name, containerPort]));

  itWithKubectl('equals the output of kubectl (needs kubectl)', () => {
    const { status, stdout, stderr } = spawnSync('kubectl', ['kustomize', join(DEPLOY, folder)], {
      encoding: 'utf8',
    });
    expect([status, stderr]).toEqual([0, '']);
    const rendered = loadAllYaml(stdout) as readonly Manifest[];
    const byName = (one: Manifest, other: Manifest): number => (idOf(one) < idOf(other) ? -1 : 1);
    expect(rendered.toSorted(byName)).toEqual(all.toSorted(byName));
  });

  it('contains each object once, and every selected label', () => {
    expect(new Set(all.map(idOf)).size).toBe(all.length);
    const labels = (workload.spec['template'] as Manifest).metadata.labels;
    expect(labels).toEqual({ 'app.kubernetes.io/name': 'demo' });
    const selectors = [
      workload.spec['selector'],
      only(all, 'PodDisruptionBudget').spec['selector'],
      only(all, 'NetworkPolicy').spec['podSelector'],
    ];
    for (const selector of selectors) expect(selector).toEqual({ matchLabels: labels });
    for (const service of ['demo', 'demo-http'])
      expect(only(all, 'Service', service).spec['selector']).toEqual(labels);
  });

  it('uses the same ports everywhere', () => {
    expect(Object.fromEntries(ports)).toEqual({ http: 3000, cluster: 45_893, 'cluster-data': 45_894 });
    expect([env.get('PORT'), env.get('CLUSTER_PORT'), env.get('CLUSTER_DATA_PORT')]).toEqual([
      '3000',
      '45893',
      '45894',
    ]);
    expect(only(all, 'Service', 'demo').spec).toMatchObject({
      clusterIP: 'None',
      publishNotReadyAddresses: true,
      ports: [
        { name: 'cluster', port: 45_893 },
        { name: 'cluster-data', port: 45_894 },
      ],
    });
    expect(only(all, 'NetworkPolicy').spec['ingress']).toMatchObject([
      // The client library renames `from`, which is a reserved word in some languages.
      { _from: [{ podSelector: {} }], ports: [{ port: 45_893 }, { port: 45_894 }] },
      { ports: [{ port: 'http' }] },
    ]);
  });

  it('allows the node enough time to hand over and leave (N2)', () => {
    const [, seconds] = container.lifecycle?.preStop?.exec?.command ?? [];
    const work = Number(env.get('CLUSTER_SHUTDOWN_TIMEOUT_MS')) / 1000;
    expect(spec.terminationGracePeriodSeconds).toBeGreaterThanOrEqual(Number(seconds) + work + 5);
  });

  it('has separate liveness and readiness probes, and keeps a quorum while machines are drained', () => {
    expect(container.livenessProbe?.httpGet).toEqual({ path: '/health/live', port: 'http' });
    expect(container.readinessProbe?.httpGet).toEqual({ path: '/health/ready', port: 'http' });
    const { httpGet, periodSeconds = 0, failureThreshold = 0 } = container.startupProbe ?? {};
    expect(httpGet).toEqual(container.livenessProbe?.httpGet);
    expect(periodSeconds * failureThreshold).toBeGreaterThanOrEqual(120);
    expect(only(all, 'PodDisruptionBudget').spec).toMatchObject({ maxUnavailable: 1 });
    expect(workload.spec['replicas']).toBeGreaterThanOrEqual(3);
    expect(spec.affinity?.podAntiAffinity).toBeDefined();
  });

  it('keeps pods ready while scaling down interrupts the quorum for some seconds', () => {
    const { periodSeconds = 0, failureThreshold = 0 } = container.readinessProbe ?? {};
    // The first failed attempt may come directly after the interruption has begun.
    expect(periodSeconds * (failureThreshold - 1)).toBeGreaterThanOrEqual(10);
  });

  it('has minimal permissions', () => {
    expect(spec.securityContext).toMatchObject({ runAsNonRoot: true, runAsUser: 1000 });
    expect(container.securityContext).toMatchObject({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
    });
    expect(only(all, 'ServiceAccount')['automountServiceAccountToken']).toBe(false);
    expect(Boolean(spec.automountServiceAccountToken)).toBe(kind === 'Deployment');
    expect(all.some((each) => each.kind === 'Role')).toBe(kind === 'Deployment');
    expect(all.some((each) => each.kind === 'Secret')).toBe(false);
  });

  it('gets no variables from Services', () => {
    expect(spec.enableServiceLinks).toBe(false);
  });

  it("contains the server's defaults for lists and strategies, so applying it again changes nothing", () => {
    const rules = only(all, 'NetworkPolicy').spec['ingress'] as readonly {
      readonly ports: readonly object[];
    }[];
    for (const port of rules.flatMap(({ ports }) => ports)) expect(port).toHaveProperty('protocol', 'TCP');
    const { strategy, updateStrategy } = workload.spec;
    expect(strategy ?? updateStrategy).toHaveProperty('type', 'RollingUpdate');
  });

  it('only sets variables that exist', () => {
    const folders = [...readdirSync(join(root, 'libs')).map((name) => `libs/${name}`), 'apps/demo'];
    const sources = folders.flatMap((folder) => sourcesUnder(join(root, folder, 'src')));
    const read = new Set(sources.flatMap((source) => source.match(/'(?:CLUSTER_[A-Z_]+|PORT)'/g) ?? []));
    const unread = [...env.keys()].filter((name) => !read.has(`'${name}'`));
    expect(unread).toEqual([]);
  });
});

describe('the StatefulSet', () => {
  it('has as many pods as votes, with the names that the strategy expects (L5)', () => {
    const all = manifests('statefulset');
    const workload = only(all, 'StatefulSet');
    const env = environmentOf(podOf(workload).container, {
      CLUSTER_NAMESPACE: 'shop',
      CLUSTER_MANAGEMENT_TOKEN: 'x',
    });
    expect(env).toMatchObject({
      CLUSTER_STRATEGY: 'statefulset',
      CLUSTER_SIZE: '3',
      CLUSTER_SERVICE: 'demo',
    });
    expect(workload.metadata.name).toBe(env['CLUSTER_SERVICE']);
    expect(podOf(workload).container.volumeMounts).toContainEqual({
      name: 'data',
      mountPath: env['CLUSTER_STORE_DIRECTORY'],
    });
    expect(workload).toMatchObject({ spec: { volumeClaimTemplates: [{ metadata: { name: 'data' } }] } });
    expect(workload.spec).toMatchObject({
      replicas: 3,
      serviceName: 'demo',
      podManagementPolicy: 'Parallel',
    });
  });
});

describe('the secret', () => {
  it('is not published', () => {
    const { stringData } = loadYaml<{ readonly stringData: object }>(text('secret.example.yaml'));
    expect(stringData).toEqual({ 'cluster-secret': '', 'management-token': '' });
    const files = readdirSync(DEPLOY, { recursive: true }).map(String);
    for (const file of files.filter((name) => name.endsWith('kustomization.yaml'))) {
      expect(text(file)).not.toMatch(/secret/i);
    }
  });
});

describe('the image', () => {
  const lines = text('Dockerfile').split('\n');

  it('is built in stages, does not run as root, and forwards signals to Node', () => {
    expect(lines.filter((line) => line.startsWith('FROM ')).length).toBeGreaterThan(1);
    const last = lines.slice(lines.findLastIndex((line) => line.startsWith('FROM ')));
    expect(last).toContain('USER 1000');
    const command: unknown = JSON.parse(last.find((line) => line.startsWith('CMD '))?.slice(4) ?? '');
    expect(command).toEqual(['node', '--enable-source-maps', 'apps/demo/dist/main.js']);
  });
});

function idOf({ kind, metadata }: Manifest): string {
  return `${kind}/${metadata.name}`;
}

function sourcesUnder(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true })
    .map(String)
    .filter((name) => name.endsWith('.ts') && !/\.(spec|fixture)\.ts$/.test(name))
    .map((name) => readFileSync(join(folder, name), 'utf8'));
}
