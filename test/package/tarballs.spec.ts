/** The tarballs of `npm run pack` in a new application, with npm. */
import { cpSync, mkdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { createApplication, expectAddedCluster } from '../support/installed-application.js';
import { packInto, run } from '../support/packing.js';
import { install, workshop } from './vendored-tarballs.js';

const ROOT = join(__dirname, '../..');

it('npm runs the main job after nest add and an installation from the lock file', async () => {
  const shop = join(workshop, 'npm');
  createApplication(shop);
  mkdirSync(join(shop, 'vendor'));
  for (const tarball of packInto(workshop, ['protocol', 'core', 'terminus']))
    cpSync(tarball, join(shop, 'vendor', basename(tarball)));
  install(shop, 'npm', ['ci']);
  await expectAddedCluster(shop);
});

it('npm run pack names the packages if one is unknown', () => {
  expect(() => run(ROOT, process.execPath, ['scripts/pack.ts', 'reddis'])).toThrow(
    /no package reddis[^]*Packages: .* redis/,
  );
});
