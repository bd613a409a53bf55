/**
 * Where and how each system stores the entry `ä.b` and the lease of the cluster `shop`. Clusters have stored them so, and
 * nodes of the first release look for them there. A change needs a new format.
 */
import { connect } from '@nats-io/transport-node';
import { until } from '../../support/until.js';
import { describeEngines } from './engines.js';
import { ask as askEtcd, base64, urlOf } from './etcd-server.js';
import { ask as askNats } from './nats-server.js';
import { Scope } from './nodes.js';
import { execute } from './postgres-server.js';
import { ask as askRedis } from './redis-server.js';

const KEY = 'ä.b';
/** The number 5. */
const VALUE = '\x69\x0a';

interface Layout {
  /** Fills an empty server. */
  store(port: number, entry: string, lease: string): Promise<void>;
  /** The entry without what the system adds, and the lease. */
  load(port: number): Promise<readonly unknown[]>;
}

const scope = Scope.ofEachTest();
const decoded = (text = ''): string => Buffer.from(text, 'base64').toString();

const LAYOUTS: Readonly<Record<string, Layout>> = {
  Redis: {
    async store(port, entry, lease) {
      await askRedis(port, 'HSET', 'nest-cluster:{shop}:store', '', '7', KEY, `7 ${entry}`);
      await askRedis(port, 'XADD', 'nest-cluster:{shop}:store:changes', '7', 'key', KEY);
      await askRedis(port, 'SET', 'nest-cluster:{shop}:lease', lease);
    },
    async load(port) {
      const value = await askRedis(port, 'HGET', 'nest-cluster:{shop}:store', KEY);
      const [, revision = '', entry] = /^(\d+) (.*)$/s.exec(value) ?? [];
      expect(await askRedis(port, 'XRANGE', 'nest-cluster:{shop}:store:changes', revision, revision)).toBe(
        `${revision}-0,key,${KEY}`,
      );
      return [entry, await askRedis(port, 'GET', 'nest-cluster:{shop}:lease')];
    },
  },
  PostgreSQL: {
    async store(port, entry, lease) {
      await execute(
        port,
        `create table nest_cluster_leases (cluster text, election text, record text not null, primary key (cluster, election));
        create table nest_cluster_entries (cluster text, key bytea, revision bigint, bytes bytea, latest bigint, previous bigint,
          trimmed bigint, primary key (cluster, key), unique (cluster, revision, key));
        insert into nest_cluster_leases values ('shop', '', '${lease}');
        insert into nest_cluster_entries values ('shop', '', null, null, 7, 6, 6),
          ('shop', '\\xc3a42e62', 7, decode('${base64(entry)}', 'base64'), null, null, null)`,
      );
    },
    async load(port) {
      const [row] = await execute(
        port,
        `select bytes, record from nest_cluster_entries join nest_cluster_leases using (cluster)
        where cluster = 'shop' and key = '\\xc3a42e62' and election = ''`,
      );
      return [String(row?.['bytes']), row?.['record']];
    },
  },
  etcd: {
    async store(port, entry, lease) {
      const put = (key: string, value: string) =>
        askEtcd(urlOf({ port }), '/v3/kv/put', { key: base64(key), value: base64(value) });
      await put(`/nest-cluster/shop/store/${KEY}`, `${entry}0123abcd`);
      await put('/nest-cluster/shop/leader', lease);
    },
    async load(port) {
      const get = async (key: string) =>
        decoded((await askEtcd(urlOf({ port }), '/v3/kv/range', { key: base64(key) })).kvs?.[0]?.value);
      const [, entry] = /^(.*)[\da-f]{8}$/s.exec(await get(`/nest-cluster/shop/store/${KEY}`)) ?? [];
      return [entry, await get('/nest-cluster/shop/leader')];
    },
  },
  NATS: {
    async store(port, entry, lease) {
      const connection = scope.own(await connect({ port }));
      const create = (name: string, config: object) =>
        askNats(connection, `STREAM.CREATE.${name}`, {
          name,
          max_msgs_per_subject: 1,
          allow_msg_ttl: true,
          ...config,
        });
      await create('nest-cluster-store', { subjects: ['nest-cluster.store.>'], discard: 'new' });
      await create('nest-cluster', {
        subjects: ['nest-cluster.lease.>', 'nest-cluster.contact.>'],
        allow_direct: true,
        republish: { src: 'nest-cluster.>', dest: 'nest-cluster.changed.>' },
      });
      await connection.request('nest-cluster.store.shop.%C3%A4%2Eb', entry, { timeout: 30_000 });
      await connection.request('nest-cluster.lease.shop', lease, { timeout: 30_000 });
    },
    async load(port) {
      const connection = scope.own(await connect({ port }));
      const get = async (stream: string, last_by_subj: string) =>
        decoded((await askNats(connection, `STREAM.MSG.GET.${stream}`, { last_by_subj })).message?.data);
      return [
        await get('nest-cluster-store', 'nest-cluster.store.shop.%C3%A4%2Eb'),
        await get('nest-cluster', 'nest-cluster.lease.shop'),
      ];
    },
  },
};

/** Where a cluster on one URL has the entry `a` of its members and its locks, and the session `a`. */
const PLACES: Readonly<Record<string, (port: number, part: string) => Promise<unknown>>> = {
  Redis: (port, part) => askRedis(port, 'HGET', `nest-cluster:{shop}:${part}`, 'a'),
  async PostgreSQL(port, part) {
    const from =
      part === 'sessions'
        ? `entry as bytes from nest_cluster_contacts where split_part(id, ' ', 1)`
        : 'bytes from nest_cluster_entries where key';
    return (await execute(port, `select ${from} = 'a' and cluster = 'shop ${part}'`))[0]?.['bytes'];
  },
  async etcd(port, part) {
    const folder = {
      members: 'members/store',
      locks: 'unwatched/locks/store',
      sessions: 'unwatched/sessions',
    }[part];
    const key = base64(`/nest-cluster/shop/${folder}/a`);
    return decoded((await askEtcd(urlOf({ port }), '/v3/kv/range', { key })).kvs?.[0]?.value);
  },
  async NATS(port, part) {
    const [stream, kind] =
      part === 'sessions' ? ['nest-cluster', 'contact'] : ['nest-cluster-store', 'store'];
    const query = { last_by_subj: `nest-cluster.${kind}.shop%20${part}.a` };
    return decoded(
      (await askNats(scope.own(await connect({ port })), `STREAM.MSG.GET.${stream}`, query)).message?.data,
    );
  },
};

describeEngines(({ name, start, optionsAt, urlAt, engineOf }) => {
  const startWith = async (entry: string, lease: string) => {
    const { port } = scope.own(await start());
    await LAYOUTS[name]?.store(port, entry, lease);
    const node = await scope.node(optionsAt([port], { leaseMs: 2_000 }));
    await node.store.whenReady(30_000);
    return { node, load: () => LAYOUTS[name]?.load(port) };
  };

  it('reads what the first release stored, and writes format 1 in its place', async () => {
    const { node, load } = await startWith(
      `["old",0]\n${VALUE}`,
      '{"id":"1","holder":null,"token":9000000000000,"durationMs":2000}',
    );
    expect(await node.store.get(KEY)).toBe(5);
    await node.store.set(KEY, 5);
    await until('it leads', () => node.isLeader);
    expect(await load()).toEqual([
      `["a",0,1,1]\n${VALUE}`,
      expect.stringMatching(
        /^{"format":1,"id":"[\w-]+","holder":{"name":"a","incarnation":"\w+"},"token":900000000000[1-9],"durationMs":2000[,}]/,
      ),
    ]);
  });

  it('finds the same entry and lease with one URL, and keeps the places of its other data', async () => {
    const [{ port }, { signal }] = [scope.own(await start()), new AbortController()];
    await LAYOUTS[name]?.store(port, 'entry', '{"id":"1","holder":null,"token":9,"durationMs":2000}');
    const engine = scope.own(await engineOf({ url: urlAt(port) }).connect('shop'));
    expect(Buffer.from((await engine.space('store').read(KEY, signal))?.bytes ?? []).toString()).toBe(
      'entry',
    );
    expect((await engine.lease.register().read(signal)).lease?.token).toBe(9);
    for (const part of ['members', 'locks', 'sessions'] as const) {
      if (part === 'sessions') await engine.sessions.put('a', part, 60_000, signal);
      else await engine.space(part).write({ key: 'a', bytes: Buffer.from(part), expected: 'absent' }, signal);
      expect(String(await PLACES[name]?.(port, part))).toContain(part);
    }
  });

  it('reports a later format, and leaves it as it is', async () => {
    const later = [`["new",0,2]\n${VALUE}`, '{"format":2,"holder":null,"token":1,"durationMs":1}'] as const;
    const { node, load } = await startWith(...later);
    await expect(node.store.get(KEY)).rejects.toMatchObject({ code: 'CLUSTER_ENTRY_UNREADABLE' });
    await expect(node.store.set(KEY, 1)).rejects.toMatchObject({ code: 'CLUSTER_ENTRY_UNREADABLE' });
    await scope.logged(/lease .* cannot be read.*has format 2/);
    expect(await load()).toEqual(later);
  });
});
