/** A recovery and its losses over HTTP (V5, V8). Each response is validated against the document. */
import { DocumentedApi } from '../../support/documented-api.js';
import { ADAPTERS, ManagedNode, MemoryDiscovery } from '../../support/management-app.js';
import { answered, until } from '../../support/virtual-nodes.js';

it.each(ADAPTERS)('recovers a lost majority, and lists the dropped values, on %s', async (adapter) => {
  const place = new MemoryDiscovery();
  const start = (host: number): Promise<ManagedNode> =>
    ManagedNode.start({
      name: `n${host}`,
      size: 2,
      place,
      adapter,
      cluster: { bind: `10.0.0.${host}`, insecure: true, sizeMin: 1 },
    });
  const nodes = await Promise.all([start(1), start(2)]);
  const [first, second] = nodes;
  try {
    await Promise.all(nodes.map((node) => node.settled()));
    const calls = new DocumentedApi(first.origin, first.document);
    const recover = (ended: unknown) => answered(calls.call('POST', '/cluster/recover', { json: { ended } }));
    expect(await recover(['n2'])).toMatchObject({ status: 409, body: { code: 'CLUSTER_RECOVERY_REFUSED' } });
    expect((await recover('n2')).status).toBe(400);

    place.network.cut('10.0.0.1', '10.0.0.2');
    await until('each misses the other', () =>
      nodes.every(({ cluster }) => cluster.voters.missing.length > 0),
    );
    expect((await answered(calls.call('GET', '/cluster'))).body).toMatchObject({
      voters: { margin: -1, missing: ['n2'] },
    });
    expect(await recover(['n2'])).toMatchObject({
      status: 200,
      body: { list: [{ name: 'n1', up: true }], missing: [] },
    });

    await answered(second.cluster.recover({ ended: ['n1'] }));
    for (const { store, cluster } of nodes)
      await answered(store.set('seat', cluster.self.name, { if: 'absent' }));
    place.network.mend();
    await until('they have merged', () => first.cluster.losses.some(({ cause }) => cause === 'merged'));
    const { value: kept } = await answered(first.store.read('seat'));
    const conflict = { kind: 'entry', key: 'seat', kept, dropped: kept === 'n1' ? 'n2' : 'n1' };
    expect((await calls.call('GET', '/cluster/losses')).body).toMatchObject({
      losses: [{ cause: 'votersLost' }, { cause: 'merged', conflicts: [conflict] }],
    });
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
});
