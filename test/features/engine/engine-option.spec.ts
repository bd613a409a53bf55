/** How the option `engine` selects a package, and what it says about a wrong value. Nothing connects here. */
import { inspect } from 'node:util';
import { Redis } from 'ioredis';
import { Client, Pool } from 'pg';
import postgresJs from 'postgres';
import { createClient } from 'redis';
import type { EngineOption } from '@nest-cluster/core';
import { readServerUrl, readSettings } from '@nest-cluster/core/engine';
import { resolveOptions } from '@nest-cluster/core/internal';

const engineOf = (engine: EngineOption | undefined, env = {}) => resolveOptions({ engine }, env).engine;

it.each([
  [
    'postgres',
    [
      'postgres://u:p@db/shop',
      'POSTGRESQL://db',
      'postgres://u:p@/shop?host=/cloudsql/a:b:c',
      new URL('postgres://db'),
      'postgres://u:p@one:5432,[::1]:5433/shop',
      'jdbc:postgresql://db/shop?user=a@b&password=p@ss',
      'postgresql+asyncpg://db',
    ],
  ],
  ['postgres', [new Pool(), new Client(), postgresJs()]],
  [
    'redis',
    [
      'redis://:p@ss@cache/1',
      ' "rediss://cache" ',
      'valkeys://cache',
      'redis://u:a,b=c@cache',
      new Redis({ lazyConnect: true }),
      createClient(),
    ],
  ],
  ['nats', ['nats://a,b:4223', 'tls://a']],
  ['etcd', ['etcd://a:2379,b:2379', 'etcds://a']],
])('selects %s', (name, values: readonly EngineOption[]) => {
  expect(values.map((value) => engineOf(value)?.name)).toEqual(values.map(() => name));
});

it('takes the variable if the option is missing or empty', () => {
  for (const given of [undefined, ''])
    expect([engineOf(given), engineOf(given, { CLUSTER_ENGINE: 'redis://a' })?.name]).toEqual([
      undefined,
      'redis',
    ]);
});

it.each([
  ['postgress://u:hunter2@db', /did you mean postgres/],
  ['mysql://u:hunter2@db', /begins with postgres:/],
  ['host=db password=hunter2', /begins with postgres:/],
  ['postgres://u:hunter2#@db', /percent-encode/],
  ['postgres://u:12/hunter2@db', /percent-encode/],
  ['redis://u:12?hunter2@db', /percent-encode/],
  ['redis://', /valid host/],
  ['postgres://u:12?a=hunter2@db', /percent-encode/],
  ['rediss://cache,password=hunter2', /not a list of settings/],
  ['cache:6380,password=hunter2,ssl=True', /not a list of settings/],
  ['rediss://cache;password=hunter2', /not a list of settings/],
  ['postgres://db;password=hunter2', /valid host/],
  ['redis://:hunter2@one,two', /one host; for Sentinel/],
  ['redis-cli --tls -u redis://u:hunter2@cache', /URL alone.*rediss:/],
  [`psql 'postgresql://u:hunter2@db'`, /URL alone/],
  ['DATABASE_URL="postgres://u:hunter2@db"', /URL alone/],
  ['prisma+postgres://accelerate/?api_key=hunter2', /not that of an HTTP API/],
  ['https://u:hunter2@cache', /not that of an HTTP API/],
  ['nats://u:hunter2@a:99999', /a URL such as nats:/],
  ['etcd://u:hunter2/@a', /a URL such as etcd:/],
  [{ host: 'db', pass: 'hunter2' }, /a client of pg/],
])('refuses %j without showing the password', async (value, rule) => {
  const error: unknown = await (async () => engineOf(value as EngineOption)?.connect('shop'))().catch(
    (cause: unknown) => cause,
  );
  expect(error).toMatchObject({ code: 'CLUSTER_OPTIONS_INVALID', message: expect.stringMatching(rule) });
  expect(inspect(error)).not.toContain('hunter2');
});

it.each([
  ['nats://u:a%2F@,:@one,[::1]:5/', { user: 'u', password: 'a/@,:', hosts: ['one:4222', '[::1]:5'] }],
  [
    'tls://100%@localhost, tls://100%@two:1',
    { isSecure: true, user: '100%', password: undefined, hosts: ['localhost:4222', 'two:1'] },
  ],
])('reads the servers of %s', (given, parts) => {
  expect(
    readSettings({}, (reader) => readServerUrl(reader, { option: 'url', given }, ['nats', 'tls'], 4_222)),
  ).toMatchObject(parts);
});
