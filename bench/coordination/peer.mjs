// Conditional writes and free locks of another system, from one client.
import { randomUUID } from 'node:crypto';
import { serve, writeLoad } from '../load.mjs';
import { hazelcastClient } from '../peers/hazelcast.mjs';
import { fromPeers } from '../peers/install.mjs';
import { replicaWaitOf } from '../peers/redis.mjs';

const TTL_MS = 10_000;
const SYSTEMS = { redis, etcd, hazelcast };
const { writeIf, lock, runLocked } = await SYSTEMS[process.env.BENCH_SYSTEM](process.env.BENCH_SERVER);

serve({
  writeIf: (load) => writeLoad(writeIf, load),
  lock: (load) => writeLoad(lock, load),
  runLocked: (load) => writeLoad(runLocked, load),
});
process.send('ready');

async function redis(url) {
  const Redis = fromPeers('ioredis');
  const client = new Redis(url, { enableAutoPipelining: true });
  client.defineCommand('writeIf', {
    numberOfKeys: 1,
    lua: `if (redis.call('hget', KEYS[1], 'r') or '0') ~= ARGV[1] then return 0 end
      redis.call('hset', KEYS[1], 'r', ARGV[2], 'v', ARGV[3]) return 1`,
  });
  client.defineCommand('unlock', {
    numberOfKeys: 1,
    lua: `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0`,
  });
  const wait = replicaWaitOf(client);
  const replicated = (sent) => (process.env.BENCH_REPLICAS ? Promise.all([sent, wait()]) : sent);
  const release = (key, id) => replicated(client.unlock(`lock-${key}`, id));
  const revisions = new Map();
  const acquire = async (key) => {
    const id = randomUUID();
    await replicated(client.set(`lock-${key}`, id, 'PX', TTL_MS, 'NX'));
    return id;
  };
  return {
    async writeIf(key, value) {
      const revision = revisions.get(key) ?? 0;
      revisions.set(key, revision + 1);
      await replicated(client.writeIf(key, revision, revision + 1, value));
    },
    lock: async (key) => void release(key, await acquire(key)),
    runLocked: async (key) => release(key, await acquire(key)),
  };
}

async function etcd(url) {
  const { Etcd3 } = fromPeers('etcd3');
  const client = new Etcd3({ hosts: url });
  const revisions = new Map();
  const lease = await client.lease(TTL_MS / 1_000).grant();
  return {
    async writeIf(key, value) {
      const put = client.put(key).value(value);
      const { header, succeeded } = await client
        .if(key, 'Mod', '==', revisions.get(key) ?? '0')
        .then(put)
        .commit();
      if (succeeded) revisions.set(key, header.revision);
    },
    async lock(key) {
      const name = `lock-${key}`;
      await client.if(name, 'Create', '==', 0).then(client.put(name).value('1').lease(lease)).commit();
      void client.delete().key(name);
    },
  };
}

async function hazelcast(members) {
  const client = await hazelcastClient(fromPeers('hazelcast-client'), members);
  const cp = client.getCPSubsystem();
  // Enough for the calls that are in flight at the same time.
  const registers = await Promise.all(
    Array.from({ length: 200 }, async (_, index) => {
      const [reference, held] = await Promise.all([
        cp.getAtomicReference(`reference-${index}`),
        cp.getLock(`lock-${index}`),
      ]);
      await reference.set('0');
      return { reference, held, value: '0' };
    }),
  );
  let last = 0;
  return {
    async writeIf(_key, value) {
      // No other call uses it meanwhile.
      const register = registers.shift();
      const replacement = `${value}${++last}`;
      const isDone = await register.reference.compareAndSet(register.value, replacement);
      if (!isDone) throw new Error('another write came between');
      register.value = replacement;
      registers.push(register);
    },
    async lock() {
      const register = registers.shift();
      const fence = await register.held.lock();
      void register.held.unlock(fence).then(() => registers.push(register));
    },
  };
}
