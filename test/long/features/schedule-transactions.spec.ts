/** `{ transaction }` with the real clients and ORMs (Q10). */
import { execFile } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildApplication, installDependencies } from '../../package/application/build.js';
import { readPages } from '../../docs/pages.js';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';

const scope = Scope.ofEachTest();
const run = promisify(execFile);

describePostgres('a schedule in a transaction', () => {
  const { PATH } = process.env;
  let folder: string;

  beforeAll(async () => {
    folder = installDependencies('../../features/schedules/orms');
    copyFileSync(
      join(__dirname, '../../features/schedules/orms/transactions.mjs'),
      join(folder, 'transactions.mjs'),
    );
    // Prisma then neither downloads an engine nor reports its use.
    const offline = { PATH, PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: '1' };
    await run(process.execPath, ['node_modules/prisma/build/index.js', 'generate', '--no-hints'], {
      cwd: folder,
      env: offline,
    });
  }, 400_000);

  const committed = [
    ['cancelled? rollback', null],
    ['made commit', "ż'$1"],
  ];
  const all = [
    ['made commit', "ż'$1"],
    ['made rollback', "ż'$1"],
  ];
  it.each([
    ['at the commit of each client, and not after its rollback', 'read committed', committed],
    ['in the same way in serializable transactions', 'serializable', committed],
    ['at once on an engine in memory, which refuses the same pools', 'read committed', all],
  ])(
    'takes effect %s',
    async (_, level, expected) => {
      const { port } = scope.own(await PostgresServer.start());
      await execute(port, `alter database postgres set default_transaction_isolation = '${level}'`);
      const { stdout } = await run(
        process.execPath,
        [join(__dirname, '../../programs/transactions-node.mjs')],
        {
          env: {
            PATH,
            CLIENTS: folder,
            DATABASE_URL: urlOf(port),
            ...(expected === committed && { CLUSTER_ENGINE: urlOf(port) }),
          },
        },
      );
      const left = JSON.parse(stdout) as Record<string, unknown>;
      expect(left).toEqual(Object.fromEntries(Object.keys(left).map((client) => [client, expected])));
      expect(Object.keys(left)).toHaveLength(14);
    },
    120_000,
  );

  it('finds the connection of a transaction, so that its calls share one mark', async () => {
    const { port } = scope.own(await PostgresServer.start());
    const program = `
      const { clientOf } = await import(process.argv[1]);
      const { transactions } = await (await import(process.argv[2])).openClients(process.argv[3]);
      for (const [name, begin] of Object.entries(transactions))
        await begin(async (transaction) => clientOf(transaction).connection && console.log(name));
      process.exit();`;
    const client = join(__dirname, '../../../libs/postgres/dist/host/transaction-client.js');
    const args = [
      '--input-type=module',
      '-e',
      program,
      client,
      join(folder, 'transactions.mjs'),
      urlOf(port),
    ];
    const { stdout } = await run(process.execPath, args, { env: { PATH } });
    expect(stdout.trim().split('\n').sort().join(' ')).toBe(
      'drizzle-pg knex kysely mikro-orm mikro-orm-injected pg sequelize typeorm typeorm-runner',
    );
  }, 120_000);

  it('follows the orders of each service in the guide', async () => {
    const sources = mkdtempSync(join(folder, 'guide-'));
    scope.defer(() => rmSync(sources, { recursive: true }));
    const blocks = Array.from(
      readPages('guides/transactions').matchAll(/```ts\n([^]*?)```/g),
      ([, code = '']) => code,
    );
    for (const [at, code] of blocks.filter((block) => block.includes('class Orders')).entries())
      writeFileSync(join(sources, `orders-${at}.ts`), code);
    const cwd = buildApplication('../../features/schedules/orms', sources);
    scope.defer(() => rmSync(cwd, { recursive: true }));
    copyFileSync(join(__dirname, '../../features/schedules/orms/guide.mjs'), join(cwd, 'guide.mjs'));
    const { port } = scope.own(await PostgresServer.start());
    const { stdout } = await run(process.execPath, ['guide.mjs'], {
      cwd,
      env: { PATH, CLUSTER_ENGINE: urlOf(port) },
    });
    expect(JSON.parse(stdout)).toEqual(['order-0', 'order-2', 'order-4']);
  }, 120_000);
});
