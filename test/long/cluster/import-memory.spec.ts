/** A node with the heap of a small pod refuses oversized imports, and lives. */
import { gzipSync } from 'node:zlib';
import { DemoCluster } from '../../support/demo-cluster.js';

const TOKEN = 'import-token';
let cluster: DemoCluster;

beforeAll(async () => {
  cluster = await DemoCluster.start(1, {
    CLUSTER_MANAGEMENT_TOKEN: TOKEN,
    NODE_OPTIONS: '--max-old-space-size=256',
  });
});
afterAll(() => cluster.stop());

// The smaller counts are near the bounds that apply before parsing.
it.each([
  [3_000_000, '{}'],
  [830_000, '{}'],
  [180_000, '[[[[[[[[]]]]]]]]'],
  [450_000, '{"#":0}'],
  [550_000, '{"$":"Map","v":[]}'],
  [830_000, '{"$":"bytes","v":""}'],
  [524_288, '{"$":"Map","v":[]}'],
  [524_288, '{"$":"bytes","v":""}'],
])('refuses a value with %d times %s', async (count, item) => {
  let index = 0;
  const items = `${item},`
    .repeat(count)
    .slice(0, -1)
    .replaceAll('#', () => (index++).toString(36));
  const body = gzipSync(
    `{"type":"nest-cluster-export","format":1}\n{"type":"entry","key":"a","value":[${items}]}\n`,
  );
  // Building the next file blocks this process, which would miss that the node has closed an idle connection.
  const headers = { 'x-cluster-token': TOKEN, connection: 'close' };
  const response = await cluster.node('n1@test').fetch('/cluster/import', { method: 'POST', headers, body });
  expect(await response.json()).toMatchObject({ code: 'CLUSTER_VALUE_TOO_LARGE' });
});
