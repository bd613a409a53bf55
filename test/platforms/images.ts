/** Builds the images for Kubernetes from the shipped Dockerfiles, and from the one that `nest add` writes. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ADD_LEDGER, ROOT, writeRelease, type Applications } from './applications.js';
import type { KubernetesSetup } from './kubernetes/setups.js';
import type { Tool } from './tool.js';
import { RELEASES, type Release } from './trial.js';

const DEMO = 'nest-cluster-platforms-demo:shipped';

/** The demo keeps its command, its user and all its files. */
const DEMO_WITH_LEDGER = `FROM ${DEMO}
USER 0
COPY last-lines.js /
RUN cat /last-lines.js >> apps/demo/dist/app.module.js
COPY ledger/ apps/demo/dist/ledger/
USER 1000
`;

export const nameImage = ({ application }: KubernetesSetup, release: Release): string =>
  `nest-cluster-platforms-${application}:${release}`;

/** Resolves with the folder of the application for which `nest add` has written the manifests of this setup. */
export function addKubernetes(applications: Applications, setup: KubernetesSetup): Promise<string> {
  const options = [...(setup.nestAdd ?? []), '--management', '--image', nameImage(setup, 'first')];
  return applications.addKubernetes(setup.application, options);
}

/** Resolves with their names. */
export async function buildImages(
  docker: Tool,
  applications: Applications,
  setup: KubernetesSetup,
): Promise<string[]> {
  const isDemo = setup.application === 'demo';
  const context = isDemo
    ? await extendDemo(docker, applications)
    : await (setup.nestAdd ? addKubernetes(applications, setup) : applications.copyShop());
  const first = nameImage(setup, 'first');
  await docker.run('build', '--tag', first, context);
  const layer = applications.makeFolder('release');
  writeFileSync(
    join(layer, 'Dockerfile'),
    `FROM ${first}\nCOPY release.js ${isDemo ? 'apps/demo/' : ''}dist/ledger/\n`,
  );
  for (const release of RELEASES.filter((each) => each !== 'first')) {
    writeRelease(join(layer, 'release.js'), release);
    await docker.run('build', '--tag', nameImage(setup, release), layer);
  }
  return RELEASES.map((release) => nameImage(setup, release));
}

async function extendDemo(docker: Tool, applications: Applications): Promise<string> {
  await docker.run('build', '--file', join(ROOT, 'deploy/Dockerfile'), '--tag', DEMO, ROOT);
  const folder = applications.makeFolder('demo');
  cpSync(join(ROOT, 'test/platforms/dist/application'), join(folder, 'ledger'), { recursive: true });
  writeFileSync(join(folder, 'last-lines.js'), ADD_LEDGER);
  writeFileSync(join(folder, 'Dockerfile'), DEMO_WITH_LEDGER);
  return folder;
}
