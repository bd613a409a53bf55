/**
 * Groups over REST, under both adapters. Each response is validated against the OpenAPI document.
 */
import { ClusterBus } from '@nest-cluster/core';
import { DocumentedApi } from '../../support/documented-api.js';
import { ADAPTERS, startNodes, type ManagedNode } from '../../support/management-app.js';
import { until } from '../../support/virtual-nodes.js';

describe.each(ADAPTERS)('groups on %s', (adapter) => {
  let one: ManagedNode;
  let two: ManagedNode;
  let calls: DocumentedApi;

  beforeAll(async () => {
    [one, two] = (await startNodes(2, adapter)) as readonly [ManagedNode, ManagedNode];
    calls = new DocumentedApi(one.origin, one.document);
  });
  afterAll(() => Promise.all([one.close(), two.close()]));

  it('are listed page by page, with the members that both nodes have', async () => {
    expect((await calls.call('GET', '/cluster/groups')).body).toEqual({ groups: [], cursor: null, total: 0 });
    const bus = two.app.get(ClusterBus);
    bus.join('room/7 %', { user: 'ada', since: new Date(0) });
    bus.join('room/7 %');
    bus.join('workers');
    one.app.get(ClusterBus).join('room/7 %');
    await until('all are seen', () => one.app.get(ClusterBus).members('room/7 %').length === 3);
    await until('the other group is seen', () => one.app.get(ClusterBus).groups().length === 2);
    const room = { group: 'room/7 %', size: 3, nodes: ['n1@test', 'n2@test'] };
    const workers = { group: 'workers', size: 1, nodes: ['n2@test'] };
    const { body: first } = await calls.call('GET', '/cluster/groups?limit=1');
    expect(first).toEqual({ groups: [room], cursor: expect.any(String), total: 2 });
    const { body: second } = await calls.call('GET', `/cluster/groups?cursor=${String(first['cursor'])}`);
    expect(second).toEqual({ groups: [workers], cursor: null, total: 2 });
    expect((await calls.call('GET', '/cluster/groups?prefix=work')).body['groups']).toEqual([workers]);
  });

  it('return their members with metadata', async () => {
    const { body } = await calls.call('GET', `/cluster/groups/${encodeURIComponent('room/7 %')}`);
    expect(body).toMatchObject({ group: 'room/7 %', total: 3, cursor: null });
    expect(body['members']).toContainEqual({
      id: expect.any(String),
      node: 'n2@test',
      metadata: { user: 'ada', since: '1970-01-01T00:00:00.000Z' },
    });
    expect((await calls.call('GET', '/cluster/groups/nobody')).status).toBe(404);
    expect((await calls.call('GET', '/cluster/groups?limit=0')).status).toBe(400);
  });
});
