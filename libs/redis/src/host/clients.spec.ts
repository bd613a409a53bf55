import { Redis } from 'ioredis';
import { createClient, createSentinel } from 'redis';
import { openerOf } from './clients.js';

it.each([
  ['ioredis', () => new Redis({ lazyConnect: true, db: 3 })],
  ['node-redis', () => createClient({ url: 'redis://127.0.0.1/3' })],
  [
    'node-redis behind Sentinel',
    () => createSentinel({ name: 'shop', sentinelRootNodes: [], nodeClientOptions: { database: 3 } }),
  ],
])('finds the database of a client of %s, which keeps the messages of clusters apart', (_, create) => {
  expect(openerOf(create())?.keySpace).toBe('3');
});
