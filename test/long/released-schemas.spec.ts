/** Processes of the release 0.2.0 know only the schema `public`. In each order of starts, they share one cluster with this build, or it says so. */
import { describePostgres, execute, PostgresServer, urlOf } from '../integration/engines/postgres-server.js';
import { CURRENT, notes, running, shutDown, start, type Status } from '../support/loaded-cluster.js';
import { programOfRelease } from '../support/release.js';
import { green, type StoreDriver } from '../support/store-driver.js';
import { until } from '../support/until.js';

const SPLIT = /rows in the schemas nest_cluster and public.*CLUSTER_POSTGRES_SCHEMA/;

jest.setTimeout(300_000);

describePostgres('nodes of 0.2.0 and of this build in an empty database', () => {
  let server: PostgresServer;
  let released: string;

  const launch = (run: string, more: Record<string, string> = {}): StoreDriver =>
    start(run.startsWith('old') ? released : CURRENT, run, Number(run[3]), {
      CLUSTER_ENGINE: urlOf(server.port),
      ...more,
    });
  const listSchemas = async (): Promise<unknown[]> =>
    (
      await execute(
        server.port,
        `select distinct schemaname from pg_tables where tablename like 'nest_cluster%' order by 1`,
      )
    ).map((row) => row['schemaname']);
  const hasLoggedSplit = (run: string): boolean =>
    notes('log').some(({ by, text }) => by === run && SPLIT.test(text));
  const hasWarning = async (node: StoreDriver): Promise<boolean> =>
    (await node.ask<Status>('status')).warnings.some(({ code }) => code === 'CLUSTER_ENGINE_SPLIT');

  async function launchWithEntry(run: string): Promise<StoreDriver> {
    const node = launch(run);
    await green([node]);
    await node.ask('set', 'first', run);
    return node;
  }

  async function expectEntry(node: StoreDriver, writer: string): Promise<void> {
    await green([node]);
    expect(await node.ask('read', 'first')).toBe(writer);
  }

  async function expectRefusal(run: string): Promise<void> {
    const node = launch(run);
    await until('it answers', () => node.state());
    await until('it names both schemas', () => hasLoggedSplit(run));
    expect(await node.state()).toMatchObject({ state: 'red', ready: false });
  }

  beforeAll(async () => {
    released = programOfRelease('0.2.0', 'loaded-node.mjs');
    server = await PostgresServer.start();
  });
  afterEach(async () => {
    await Promise.all([...running.values()].map((node) => node.end()));
    await execute(server.port, 'drop schema if exists nest_cluster, public cascade; create schema public');
  });
  afterAll(() => server.close());

  it.each(['runs', 'has stopped'])('stay in public if an old node was first, and %s', async (state) => {
    await launchWithEntry('old0');
    if (state === 'has stopped') await shutDown('old0');
    await expectEntry(launch('new1'), 'old0');
    expect(await listSchemas()).toEqual(['public']);
  });

  it('warn if an old node joins a new one, and keep a further new node out', async () => {
    const first = await launchWithEntry('new0');
    launch('old1');
    await until('it warns', () => hasWarning(first));
    await expectRefusal('new2');
  });

  it('keep a new node out after a rollback without the variable', async () => {
    await launchWithEntry('new0');
    await shutDown('new0');
    await launchWithEntry('old1');
    await expectRefusal('new2');
  });

  it('share the new schema if the old node has the variable', async () => {
    await launchWithEntry('new0');
    await expectEntry(launch('old1', { CLUSTER_POSTGRES_SCHEMA: 'nest_cluster' }), 'new0');
    expect(await listSchemas()).toEqual(['nest_cluster']);
  });

  it('form one cluster or report two if they start together', async () => {
    const [old, current] = [launch('old0'), launch('new1')];
    await green([old]);
    await old.ask('set', 'first', 'old0');
    await until('the new node has the entry, or reports the split', async () => {
      if (hasLoggedSplit('new1')) return true;
      return (await current.state()).ready && (await current.ask('read', 'first')) === 'old0';
    });
  });
});
