/** The fake API server responds like a real one. */
import { SERVERS, type ApiServer } from '../../system/kubernetes/api-server.js';
import { EXCHANGES, type Exchange } from '../../system/kubernetes/exchanges.js';
import type { ApiObject } from '../../system/kubernetes/kubeconfig.js';
import { endpointSlice, leases, pods, slices } from '../../system/kubernetes/objects.js';

interface WatchEvent {
  readonly type: string;
  readonly object: { readonly metadata: { readonly name: string } };
}

const COLLECTIONS = new Map(Object.entries({ leases, pods, endpointslices: slices }));

describe.each(SERVERS)('%s', (_, begin) => {
  let server: ApiServer;

  beforeEach(async () => {
    server = await begin();
  });

  afterEach(() => server.close());

  async function responseTo([request, , body]: Exchange): Promise<string> {
    const [, method = '', resource = '', rest = ''] = /^(\w+) (\w+)(.*)$/.exec(request) ?? [];
    const collection = COLLECTIONS.get(resource)?.(server.namespace);
    const path = encodeURI(`${collection}${rest}`);
    const content = typeof body === 'function' ? body((await server.send('GET', path)).object) : body;
    const { status, object } = await server.send(method, path, content);
    return `${status} ${nameOf(object)}`;
  }

  it.each(Object.entries(EXCHANGES))(
    'accepts and refuses requests as listed: %s',
    async (_name, exchanges) => {
      const responses: Exchange[] = [];
      for (const exchange of exchanges) {
        const [request, , ...body] = exchange;
        responses.push([request, await responseTo(exchange), ...body]);
      }
      expect(responses).toEqual(exchanges);
    },
  );

  it('sends events of objects that enter or leave the selection of a watch', async () => {
    const at = slices(server.namespace);
    const eventsSince = async (version: string): Promise<readonly string[]> => {
      const query = `watch=true&timeoutSeconds=1&labelSelector=app=shop&resourceVersion=${version}`;
      const { object } = await server.send('GET', `${at}?${query}`);
      const events = (object.items ?? []) as readonly WatchEvent[];
      return events.map(({ type, object: { metadata } }) => `${type} ${metadata.name}`);
    };
    const label = async (name: string, app: string): Promise<void> => {
      const { object } = await server.send('GET', `${at}/${name}`);
      const metadata = { ...object.metadata, labels: { app } };
      expect((await server.send('PUT', `${at}/${name}`, { ...object, metadata })).status).toBe(200);
    };
    for (const name of ['a', 'b', 'c'])
      await server.send('POST', at, endpointSlice(name, [{ ip: '10.0.0.1' }]));
    await label('b', 'other');
    const { resourceVersion } = (await server.send('GET', at)).object.metadata;
    await label('b', 'shop');
    await label('a', 'other');
    await server.send('DELETE', `${at}/a`);
    await server.send('DELETE', `${at}/b`);
    expect(await Promise.all([resourceVersion, ''].map(eventsSince))).toEqual([
      ['ADDED b', 'DELETED a', 'DELETED b'],
      ['ADDED c'],
    ]);
  });
});

function nameOf({ reason, kind, items }: ApiObject): string {
  return `${reason ?? kind}${items ? ` of ${items.length}` : ''}`;
}
