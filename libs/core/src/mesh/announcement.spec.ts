import fs, { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Logger, type INestApplication } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Cluster } from '../membership/cluster.js';
import { ClusterModule } from '../module/cluster.module.js';
import { fakePlanes, type FakePlane } from './fakes.fixture.js';
import type { ClusterOptions } from '../options/cluster-options.js';
import { CREATE_CONTROL_PLANE } from '../node/tokens.js';
import { until } from '../support/until.fixture.js';
import { IS_POSIX } from '../support/platform.fixture.js';

const secret = 'a secret that is long enough';

describe('the log of a start', () => {
  let folder: string;
  let path: string;
  let warn: jest.SpyInstance;
  const apps: INestApplication[] = [];

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'announcement-'));
    path = join(folder, 'secret');
    writeFileSync(path, secret);
    jest.spyOn(Logger.prototype, 'log').mockImplementation();
    warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
  });
  afterEach(async () => {
    delete process.env['CLUSTER_SECRET_FILE'];
    await Promise.all(apps.splice(0).map((app) => app.close()));
    jest.restoreAllMocks();
    rmSync(folder, { recursive: true });
  });

  /** Returns the codes of all warnings. */
  async function start(options: ClusterOptions): Promise<readonly string[]> {
    const planes: FakePlane[] = [];
    const module = await Test.createTestingModule({ imports: [ClusterModule.forRoot(options)] })
      .overrideProvider(CREATE_CONTROL_PLANE)
      .useValue(fakePlanes(planes))
      .compile();
    const app = module.createNestApplication();
    apps.push(app);
    await app.enableShutdownHooks().init();
    planes[0]?.lead(1, Infinity);
    await until(() => app.get(Cluster).state === 'green');
    return app.get(Cluster).warnings.map(({ code }) => code);
  }

  it('warns about a short secret, with a remedy', async () => {
    expect(await start({ secret: 'hunter2' })).toEqual(['CLUSTER_SECRET_SHORT']);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('create one with: openssl rand -hex 32'));
    expect(await start({ secret })).toEqual([]);
  });

  if (!IS_POSIX) return;

  it('warns once about a secret that other users can read, until its mode has changed', async () => {
    process.env['CLUSTER_SECRET_FILE'] = path;
    chmodSync(path, 0o640);
    expect(await start({})).toEqual(['CLUSTER_SECRET_EXPOSED']);
    expect(warn.mock.calls.flat()).toEqual([
      `other users can read the file in CLUSTER_SECRET_FILE; run: chmod 600 ${path} (CLUSTER_SECRET_EXPOSED)`,
    ]);
    chmodSync(path, 0o600);
    expect(apps[0]?.get(Cluster).warnings).toEqual([]);
  });

  it.each([
    ['that only this user can read', () => chmodSync(path, 0o600)],
    ['of another user, such as root', () => jest.spyOn(process, 'getuid').mockReturnValue(4_711)],
    [
      'on a read-only mount, such as a Secret of Kubernetes',
      () =>
        jest.spyOn(fs, 'accessSync').mockImplementation(() => {
          throw Object.assign(new Error('read-only file system'), { code: 'EROFS' });
        }),
    ],
  ])('does not warn about a file %s', async (_what, prepare) => {
    process.env['CLUSTER_SECRET_FILE'] = path;
    chmodSync(path, 0o644);
    prepare();
    expect(await start({})).toEqual([]);
  });
});
