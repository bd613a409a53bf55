/** An application that was written for the release 0.1.0a. */
import { Injectable } from '@nestjs/common';
import {
  Cluster,
  ClusterEvents,
  ClusterLeadership,
  NodeAdmittedEvent,
  NodeRefusedEvent,
  OnClusterEvent,
  resolveOptions,
  type ClusterListener,
  type NodeInfo,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

@Injectable()
class Orders {
  admissions = 0;

  constructor(readonly cluster: Cluster) {
    cluster.answer('echo', (body, from) => [body, from.name, from.address]);
  }

  @OnClusterEvent('admitted')
  admitted(): void {
    this.admissions++;
  }
}

const warnings: string[] = [];
let nodes: ClusterTestingModule;
const clusterOf = (index: number): Cluster => nodes.node(`node-${index}`).get(Cluster);
const call = (name: string, topic: string): Promise<unknown> =>
  nodes.finish(clusterOf(1).call(name, topic, 7, 100));

beforeAll(async () => {
  nodes = await ClusterTestingModule.start({
    time: 'virtual',
    options: { store: { evictAfterMs: 60_000, deletesMax: 10 }, membership: { syncIntervalMs: 1_000 } },
    logger: { log: () => undefined, error: () => undefined, warn: (line: string) => warnings.push(line) },
    module: (cluster) => ({ imports: [cluster], providers: [Orders] }),
  });
});
afterAll(() => nodes.close());

it('calls a node, whose later answer replaces the earlier one', async () => {
  for (const name of ['node-1', 'node-2'])
    expect(await call(name, 'echo')).toEqual([7, 'node-1', clusterOf(1).self.address]);
  clusterOf(2).answer('echo', () => 'later');
  expect(await call('node-2', 'echo')).toBe('later');
});

it('gets the error codes of that release', async () => {
  clusterOf(2).answer('throws', () => Promise.reject(new Error('no')));
  clusterOf(2).answer('hangs', () => new Promise(() => undefined));
  for (const topic of ['throws', 'hangs', 'unknown'])
    await expect(call('node-2', topic)).rejects.toMatchObject({ code: 'CLUSTER_CALL_FAILED' });
  await expect(call('node-9', 'echo')).rejects.toMatchObject({ code: 'CLUSTER_NODE_UNKNOWN' });
});

it('receives events by their former names, and reads the name of the provider', () => {
  const node = nodes.node('node-1');
  const holders: string[] = [];
  const listener: ClusterListener<'refused'> = ({ holder }) => holders.push(holder.name);
  const events = node.get(ClusterEvents);
  events.subscribe('refused', listener);
  events.emit(new NodeRefusedEvent({ name: 'older' } as NodeInfo, 1));
  events.emit(new NodeAdmittedEvent(2));
  expect([holders, node.get(Orders).admissions]).toEqual([['older'], 1]);
  expect(node.get(ClusterLeadership).engine).toBe('quorum-lease');
});

it.each([
  ['store.evictAfterMs', 'CLUSTER_STORE_EVICT_AFTER_MS'],
  ['store.deletesMax', 'CLUSTER_STORE_DELETES_MAX'],
  ['membership.syncIntervalMs', 'CLUSTER_MEMBERSHIP_SYNC_INTERVAL_MS'],
])('is warned of %s and %s', (option, variable) => {
  const warning: unknown = expect.stringContaining(`${option} (${variable}) has no effect any more`);
  expect(warnings).toContainEqual(warning);
  expect(resolveOptions({ insecure: true }, { [variable]: '5' }).notes).toEqual([warning]);
});
