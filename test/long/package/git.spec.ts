/** `npm install git+<url>` in a new application. The tests are steps, and depend on their order. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  createApplication,
  createRepository,
  expectAddedCluster,
  expectMainJob,
  NEST_ADD,
  NPM_SETTINGS,
  reportsOf,
  withReplicas,
} from '../../support/installed-application.js';
import { run } from '../../support/packing.js';
import { until } from '../../support/until.js';

let workshop: string;
let shop: string;

beforeAll(() => {
  workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-git-'));
  shop = join(workshop, 'shop');
  createApplication(shop);
  run(shop, 'npm', ['install', createRepository(join(workshop, 'repository'))], NPM_SETTINGS);
});

afterAll(() => rmSync(workshop, { recursive: true, force: true }));

it('brings all packages, none of their clients, and a tree that npm finds valid', () => {
  expect(readdirSync(join(shop, 'node_modules/@nest-cluster'))).toEqual(
    readdirSync(join(__dirname, '../../../libs')),
  );
  const clients = ['@aws-sdk', '@kubernetes', '@nats-io', 'ioredis', 'pg', 'prom-client', 'socket.io'];
  expect(clients.filter((name) => existsSync(join(shop, 'node_modules', name)))).toEqual([]);
  run(shop, 'npm', ['ls', '--all']);
});

it('runs the main job after nest add', async () => {
  run(shop, 'npx', NEST_ADD);
  expect(readFileSync(join(shop, 'package.json'), 'utf8')).not.toContain('@nest-cluster');
  await expectAddedCluster(shop);
});

it("runs the README's example in one process and in three, after npm ci for production", async () => {
  run(shop, 'npm', ['ci', '--omit=dev'], NPM_SETTINGS);
  await withReplicas(shop, 1, async (alone) => {
    expect(await until('the job has run', () => alone.flatMap(reportsOf)[0])).toBe(1);
  });
  await withReplicas(shop, 3, expectMainJob);
});
