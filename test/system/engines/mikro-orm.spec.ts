/** N19: the start beside a real MikroORM. Its schema update afterwards shows whether a refusal was needed. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { installDependencies } from '../../package/application/build.js';
import { describePostgres, execute, PostgresServer, urlOf } from './postgres-server.js';

const PROGRAM = join(__dirname, '../../programs/mikro-orm-node.mjs');

interface Setup {
  /** That of the cluster. */
  readonly schema?: string;
  readonly options?: object;
  /** A pattern for `skipTables`. */
  readonly skips?: string;
  readonly updatesInHook?: boolean;
  /** Only the store is in PostgreSQL. */
  readonly isMesh?: boolean;
}

describePostgres('an application with MikroORM', () => {
  let server: PostgresServer;
  let count = 0;

  beforeAll(async () => void (server = await PostgresServer.start()));
  afterAll(() => server.close());

  async function createDatabase(): Promise<string> {
    const name = `shop_${count++}`;
    await execute(server.port, `create database ${name}`);
    return urlOf(server.port).replace(/postgres$/, name);
  }

  describe.each([
    [6, 'nest-12'],
    [7, 'mikro-orm-7'],
  ])('in version %i', (version, manifest) => {
    let folder: string;
    beforeAll(() => void (folder = installDependencies(manifest)), 400_000);

    async function start(setup: Setup): Promise<{ refusal: string | null; isDropped: boolean }> {
      const given = JSON.stringify({ folder, url: await createDatabase(), ...setup });
      const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, given], { env: {} });
      return JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
    }

    it.each<[string, Setup, string]>([
      ['its default options', {}, "'nest_cluster'"],
      [
        'a list that lacks the schema of the cluster',
        { schema: 'jobs', options: { schemaGenerator: { ignoreSchema: ['nest_cluster'] } } },
        "'nest_cluster', 'jobs'",
      ],
    ])('is refused with %s', async (_, setup, names) => {
      const { refusal, isDropped } = await start(setup);
      expect(refusal).toMatch(/^CLUSTER_OPTIONS_INVALID/);
      expect(refusal).toContain(`schemaGenerator: { ignoreSchema: [${names}] }`);
      expect(isDropped).toBe(true);
    });

    it.each([false, true])(
      'is refused before its onModuleInit updates the schema (mesh: %s)',
      async (isMesh) => {
        expect(await start({ updatesInHook: true, isMesh })).toEqual({
          refusal: expect.stringMatching(/^CLUSTER_OPTIONS_INVALID.*ignoreSchema/),
          isDropped: false,
        });
      },
    );

    it.each<[string, Setup]>([
      ['ignores the schema', { options: { schemaGenerator: { ignoreSchema: ['nest_cluster'] } } }],
      ['skips the tables', { skips: '^nest_cluster_' }],
    ])('starts if it %s', async (_, setup) => {
      expect(await start(setup)).toEqual({ refusal: null, isDropped: false });
    });

    it('starts with a pattern for the schema only if this version applies it', async () => {
      const { refusal, isDropped } = await start({ skips: '^nest_cluster\\.' });
      expect([refusal !== null, isDropped]).toEqual([version === 6, version === 6]);
    });

    it('starts if its database is another one, although that has tables of a cluster too', async () => {
      await execute(server.port, 'create schema if not exists nest_cluster');
      await execute(server.port, 'create table nest_cluster.nest_cluster_entries (id int)');
      const options = { clientUrl: urlOf(server.port) };
      expect(await start({ options })).toEqual({ refusal: null, isDropped: false });
    });

    it.each<Setup>([{ schema: 'public' }, { schema: 'shop', options: { schema: 'shop' } }])(
      'starts if the cluster shares the schema of the entities: %j',
      async (setup) => {
        expect((await start(setup)).refusal).toBeNull();
      },
    );
  });
});
