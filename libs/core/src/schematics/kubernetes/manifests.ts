/** The template of the manifests. It renders the folder `k8s` of an application, and the manifests in `deploy/`. */
import { renderEngine } from './engine-pods.js';
import { renderMeshObjects, renderRole } from './mesh-objects.js';
import { renderDeployment, renderStatefulSet } from './mesh-pods.js';
import { renderProductionPatch } from './production.js';
import type { Files, Workload } from './workload.js';

/** The paths are relative to the application, and begin with `folder`. */
export function renderApplication(workload: Workload, folder: string): Files {
  const objects = {
    ...(workload.setup !== 'engine' && renderMeshObjects(workload)),
    ...renderPods(workload),
  };
  return {
    ...renderFolder(`${folder}/base`, `kubectl apply -k ${folder}/base`, [], objects),
    ...renderOverlay(`${folder}/production`, '../base', workload),
  };
}

const NAMES = `\
# Lets the namePrefix or nameSuffix of an overlay reach CLUSTER_SERVICE. Kustomize changes each variable of the StatefulSet whose
# whole value is the name of a Service, so put a variable that must keep such a value into a Secret or a ConfigMap.
nameReference:
  - kind: Service
    fieldSpecs:
      - kind: StatefulSet
        path: spec/template/spec/containers/env/value
`;

const DEMO = {
  name: 'demo',
  cluster: '@nest-cluster/demo',
  image: 'nest-cluster-demo:latest',
  size: 3,
  port: 3000,
  healthPath: '/health',
  variables: {},
  isExample: true,
};

const SHOP = {
  ...DEMO,
  name: 'shop',
  cluster: 'shop',
  image: 'shop:1.0.0',
  size: 2,
  healthPath: '/health/cluster',
  variables: { CLUSTER_SCHEDULES: 'indexed', CLUSTER_KEEP_RUNS_MS: '7d' },
};

/** The paths are relative to the repository. */
export function renderExamples(): Files {
  const common = 'The common part of both deployments of the demo. Do not apply it alone.';
  const files = renderFolder('deploy/base', common, [], renderMeshObjects({ ...DEMO, setup: 'statefulset' }));
  for (const setup of ['statefulset', 'deployment', 'engine'] as const) {
    const [folder, workload] = [`deploy/${setup}`, { ...(setup === 'engine' ? SHOP : DEMO), setup }];
    const command = `kubectl apply -k ${folder}`;
    const own = `Your own application on an engine. docs/deploy/kubernetes.md says what its image and its namespace need.\n# ${command}`;
    Object.assign(
      files,
      setup === 'engine'
        ? renderFolder(folder, own, [], { 'shop.yaml': renderEngine(workload) })
        : renderFolder(folder, command, ['../base'], renderPods(workload)),
      // Kustomize refuses an overlay inside the folder that it patches.
      renderOverlay(`deploy/production/${setup}`, `../../${setup}`, workload),
    );
  }
  return files;
}

function renderPods(workload: Workload): Files {
  switch (workload.setup) {
    case 'statefulset':
      return { 'statefulset.yaml': renderStatefulSet(workload) };
    case 'deployment':
      return { 'role.yaml': renderRole(workload), 'deployment.yaml': renderDeployment(workload) };
    case 'engine':
      return { 'deployment.yaml': renderEngine(workload) };
  }
}

function renderOverlay(folder: string, base: string, workload: Workload): Files {
  return {
    [`${folder}/kustomization.yaml`]: `${renderKustomization(`kubectl apply -k ${folder}`, [base])}patches:\n  - path: patch.yaml\n`,
    [`${folder}/patch.yaml`]: renderProductionPatch(workload),
  };
}

function renderFolder(folder: string, comment: string, bases: readonly string[], objects: Files): Files {
  const kustomization = renderKustomization(comment, [...bases, ...Object.keys(objects)]);
  const files = Object.entries({
    'kustomization.yaml': kustomization,
    ...objects,
    ...('statefulset.yaml' in objects && {
      'kustomization.yaml': `${kustomization}configurations:\n  - names.yaml\n`,
      'names.yaml': NAMES,
    }),
  });
  return Object.fromEntries(files.map(([name, text]) => [`${folder}/${name}`, text]));
}

function renderKustomization(comment: string, resources: readonly string[]): string {
  return `\
# ${comment}
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
${resources.map((resource) => `  - ${resource}\n`).join('')}`;
}
