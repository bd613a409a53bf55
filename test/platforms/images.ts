/** Builds the images for Kubernetes from both Dockerfiles. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ADD_LEDGER, ROOT, writeRelease, type Applications } from './applications.js';
import type { Tool } from './tool.js';
import { RELEASES, type Release } from './trial.js';

const APPLICATIONS = ['demo', 'shop'] as const;
export type Application = (typeof APPLICATIONS)[number];
const DEMO = 'nest-cluster-platforms-demo:shipped';

/** The demo keeps its command, its user and all its files. */
const DEMO_WITH_LEDGER = `FROM ${DEMO}
USER 0
COPY last-lines.js /
RUN cat /last-lines.js >> apps/demo/dist/app.module.js
COPY ledger/ apps/demo/dist/ledger/
USER 1000
`;

export const nameImage = (application: Application, release: Release): string =>
  `nest-cluster-platforms-${application}:${release}`;

/** Resolves with their names. */
export async function buildImages(docker: Tool, applications: Applications): Promise<string[]> {
  await docker.run('build', '--file', join(ROOT, 'deploy/Dockerfile'), '--tag', DEMO, ROOT);
  const [demo, shop] = [applications.makeFolder('demo'), await applications.copyShop()];
  cpSync(join(ROOT, 'test/platforms/dist/application'), join(demo, 'ledger'), { recursive: true });
  writeFileSync(join(demo, 'last-lines.js'), ADD_LEDGER);
  writeFileSync(join(demo, 'Dockerfile'), DEMO_WITH_LEDGER);
  for (const release of RELEASES) {
    writeRelease(join(demo, 'ledger/release.js'), release);
    await docker.run('build', '--tag', nameImage('demo', release), demo);
    writeRelease(join(shop, 'src/ledger/release.ts'), release);
    await docker.run('build', '--tag', nameImage('shop', release), shop);
  }
  return APPLICATIONS.flatMap((application) => RELEASES.map((release) => nameImage(application, release)));
}
