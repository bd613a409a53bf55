// Writes of a bare client to the server that a store uses: unconditional, and without a copy in this process.
import { connect } from '@nats-io/transport-node';
import { Redis } from 'ioredis';
import pg from 'pg';
import { serve, writeLoad } from '../load.mjs';

const CLIENTS = { etcd, nats, postgres, redis };
const set = await CLIENTS[process.env.CLUSTER_STORE](process.env);

serve({ write: (load) => writeLoad(set, load) });
process.once('disconnect', () => process.exit(0));
process.send({});

function etcd({ CLUSTER_ETCD_ENDPOINTS: url }) {
  const base64 = (text) => Buffer.from(text).toString('base64');
  return async (key, value) => {
    const body = JSON.stringify({ key: base64(`bare/${key}`), value: base64(value) });
    await (await fetch(`${url}/v3/kv/put`, { method: 'POST', body })).json();
  };
}

async function nats({ CLUSTER_NATS_SERVERS: servers }) {
  const connection = await connect({ servers });
  const config = { name: 'bare', subjects: ['bare.>'], max_msgs_per_subject: 1 };
  await connection.request('$JS.API.STREAM.CREATE.bare', JSON.stringify(config));
  return async (key, value) => (await connection.request(`bare.${key}`, value)).json();
}

async function postgres({ CLUSTER_POSTGRES_URL: connectionString }) {
  const pool = new pg.Pool({ connectionString });
  await pool.query('create table bare (key text primary key, value text)');
  const text = 'insert into bare values ($1, $2) on conflict (key) do update set value = excluded.value';
  return (key, value) => pool.query({ name: 'set', text, values: [key, value] });
}

function redis({ CLUSTER_REDIS_URL: url }) {
  const client = new Redis(url);
  return (key, value) => client.set(`bare:${key}`, value);
}
