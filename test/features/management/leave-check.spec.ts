/** The check before a leave ends in time for the node that has passed the command on, whatever the links do. */
import { DocumentedApi } from '../../support/documented-api.js';
import { ManagedNode, MemoryDiscovery } from '../../support/management-app.js';
import { answered, until } from '../../support/virtual-nodes.js';

const hostOf = (number: number): string => `10.0.0.${number}`;

let place: MemoryDiscovery;
let nodes: readonly ManagedNode[] = [];
const node = (number: number): ManagedNode => nodes[number - 1] as ManagedNode;

async function start(size: number): Promise<void> {
  place = new MemoryDiscovery();
  nodes = await Promise.all(
    Array.from({ length: size }, (_, index) =>
      ManagedNode.start({
        name: `n${index + 1}`,
        size,
        place,
        adapter: 'express',
        cluster: { bind: hostOf(index + 1), insecure: true },
      }),
    ),
  );
  await until('all vote', () => nodes.every(({ cluster }) => cluster.voters.margin === (size - 1) / 2));
}

/** Cuts n3 from these nodes, and then asks n1 to make n2 leave. */
async function askToLeaveAfterCut(others: readonly number[]): Promise<number> {
  for (const other of others) place.network.cut(hostOf(3), hostOf(other));
  await until('n2 has no link to n3', () => node(2).cluster.node('n3')?.seen === false);
  expect(node(2).cluster.node('n3')?.up).toBe(true);
  const calls = new DocumentedApi(node(1).origin, node(1).document);
  return (await answered(calls.call('DELETE', '/cluster/nodes/n2?ifHarmless=true'))).status;
}

afterEach(async () => {
  place.network.mend();
  for (const each of nodes) await each.close();
});

it('refuses with its warning if a node that is needed has just fallen silent', async () => {
  await start(3);
  expect(await askToLeaveAfterCut([1, 2])).toBe(412);
});

it('reports the leave that it carries out if a node that is not needed has just fallen silent', async () => {
  await start(5);
  const status = await askToLeaveAfterCut([1, 2, 4, 5]);
  await until('n2 has left', () => !node(2).cluster.isMember);
  expect(status).toBe(202);
});

it('counts on a node that it reaches only through another', async () => {
  await start(3);
  expect(await askToLeaveAfterCut([2])).toBe(202);
});
