/** The tarballs of `npm run pack` in new applications, with pnpm and Yarn. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { createApplication, expectAddedCluster, NPM_SETTINGS } from '../../support/installed-application.js';
import { run } from '../../support/packing.js';
import { install, workshop } from '../../package/vendored-tarballs.js';

const ROOT = join(__dirname, '../../..');

describe('with the tarballs that npm run pack selects', () => {
  beforeAll(() => {
    run(ROOT, process.execPath, ['scripts/pack.ts', '--out', join(workshop, 'vendor'), 'terminus']);
    run(workshop, 'npm', ['install', '--prefix', 'tools', 'pnpm@10', '@yarnpkg/cli-dist@4'], NPM_SETTINGS);
  });

  it.each([
    ['pnpm', ['install', '--frozen-lockfile']],
    ['yarn', ['install', '--immutable']],
  ])(
    '%s runs the main job after nest add and an installation from the lock file',
    async (manager, fromLock) => {
      const shop = join(workshop, manager);
      createApplication(shop);
      cpSync(join(workshop, 'vendor'), join(shop, 'vendor'), { recursive: true });
      install(shop, manager, fromLock);
      await expectAddedCluster(shop);
    },
  );
});
