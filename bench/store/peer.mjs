// Acknowledged writes of one client to the store of another system.
import { readLoad, serve, writeLoad } from '../load.mjs';
import { hazelcastClient } from '../peers/hazelcast.mjs';
import { fromPeers } from '../peers/install.mjs';
import { openMnesia } from '../peers/mnesia.mjs';
import { replicaWaitOf } from '../peers/redis.mjs';

const SYSTEMS = {
  redis,
  etcd,
  nats,
  hazelcast,
  mnesia: (prepared) => openMnesia(prepared, 'transaction'),
  dirty: (prepared) => openMnesia(prepared, 'dirty'),
};
let get;
const write = await SYSTEMS[process.env.BENCH_SYSTEM](process.env.BENCH_SERVER);

serve({ write, get });
process.send('ready');

function loadOf(set) {
  return (load) => writeLoad(set, load);
}

async function redis(url) {
  const Redis = fromPeers('ioredis');
  const client = new Redis(url, { enableAutoPipelining: true });
  const wait = replicaWaitOf(client);
  const set = (key, value) =>
    Promise.all([client.set(key, typeof value === 'string' ? value : JSON.stringify(value)), wait()]);
  get = (load) => readLoad(set, (key) => client.get(key).then(JSON.parse), load);
  return loadOf(set);
}

async function etcd(url) {
  const { Etcd3 } = fromPeers('etcd3');
  const client = new Etcd3({ hosts: url });
  return loadOf((key, value) => client.put(key).value(value));
}

async function nats(servers) {
  const { connect, StorageType, StringCodec } = fromPeers('nats');
  const connection = await connect({ servers });
  const options = { replicas: 3, storage: StorageType.Memory, timeout: 10_000 };
  const codec = StringCodec();
  // The servers elect a leader first.
  for (let attempt = 1; ; attempt++)
    try {
      const bucket = await connection.jetstream().views.kv('bench', options);
      return loadOf((key, value) => bucket.put(key, codec.encode(value)));
    } catch (error) {
      if (attempt === 20) throw error;
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
}

/** A map has one synchronous backup by default. */
async function hazelcast(members) {
  const client = await hazelcastClient(fromPeers('hazelcast-client'), members);
  const map = await client.getMap('bench');
  return loadOf((key, value) => map.set(key, value));
}
