// Writes of a bare client to the server that a store uses: unconditional, and without a copy in this process.
import { connect } from '@nats-io/transport-node';
import { Redis } from 'ioredis';
import pg from 'pg';
import { serve, writeLoad } from '../load.mjs';

const CLIENTS = { etcd, nats, postgres, redis };
const engine = new URL(process.env.CLUSTER_ENGINE);
/** With BENCH_NOTIFIES, each client of PostgreSQL or Redis listens, and hears the key and the value of each write. */
const notifies = process.env.BENCH_NOTIFIES !== undefined;
const set = await CLIENTS[engine.protocol.slice(0, -1)](engine);

serve({ write: (load) => writeLoad(set, load) });
process.once('disconnect', () => process.exit(0));
process.send({});

function etcd({ host }) {
  const base64 = (text) => Buffer.from(text).toString('base64');
  return async (key, value) => {
    const body = JSON.stringify({ key: base64(`bare/${key}`), value: base64(value) });
    await (await fetch(`http://${host}/v3/kv/put`, { method: 'POST', body })).json();
  };
}

async function nats({ host: servers }) {
  const connection = await connect({ servers });
  const config = { name: 'bare', subjects: ['bare.>'], max_msgs_per_subject: 1 };
  await connection.request('$JS.API.STREAM.CREATE.bare', JSON.stringify(config));
  return async (key, value) => (await connection.request(`bare.${key}`, value)).json();
}

async function postgres({ href: connectionString }) {
  const pool = new pg.Pool({ connectionString });
  await pool.query('create table if not exists bare (key text primary key, value text)');
  const upsert = 'insert into bare values ($1, $2) on conflict (key) do update set value = excluded.value';
  if (notifies) await (await pool.connect()).query('listen bare');
  const text = notifies ? `${upsert} returning pg_notify('bare', key || ' ' || value)` : upsert;
  return (key, value) => pool.query({ name: 'set', text, values: [key, value] });
}

async function redis({ href: url }) {
  const client = new Redis(url);
  if (!notifies) return (key, value) => client.set(`bare:${key}`, value);
  await new Redis(url).on('message', () => undefined).subscribe('bare');
  const lua = `redis.call('set', KEYS[1], ARGV[1]) redis.call('publish', 'bare', KEYS[1] .. ' ' .. ARGV[1])`;
  client.defineCommand('tell', { numberOfKeys: 1, lua });
  return (key, value) => client.tell(`bare:${key}`, value);
}
