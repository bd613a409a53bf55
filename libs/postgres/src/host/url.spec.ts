import { Client, Pool } from 'pg';
import postgresJs from 'postgres';
import { schemaOfApplication, urlsForPg } from './url.js';

const URL = 'postgres://shop:secret@db/shop';

it.each([
  ['', undefined],
  ['?schema=', undefined],
  ['?sslmode=require&schema=Pull-7', 'Pull-7'],
  ['?currentSchema=staging', 'staging'],
  ['?search_path=staging,public', 'staging'],
  ['?options=-csearch_path%3DStaging', 'staging'],
  ['?options=-c%20jit%3Doff%20-c%20search_path%3D%22$user%22,%5C%20%22Staging%22', 'Staging'],
  ['?options=--search_path=staging', 'staging'],
])('finds the schema of the application in a URL with "%s", and in its clients', (query, schema) => {
  const accesses = [URL + query, new Pool({ connectionString: URL + query }), postgresJs(URL + query)];
  expect(accesses.map(schemaOfApplication)).toEqual([schema, schema, schema]);
});

it('finds it in the options of pg', () => {
  const config = { options: '-c search_path=staging' };
  expect([new Pool(config), new Client(config)].map(schemaOfApplication)).toEqual(['staging', 'staging']);
});

it.each([
  [
    'postgres://a:p,@ss@one:1,two/shop?x=1',
    ['postgres://a:p,@ss@one:1/shop?x=1', 'postgres://a:p,@ss@two/shop?x=1'],
  ],
  ['postgres://a@/shop?host=/run', ['postgres://a@/shop?host=/run']],
  [`${URL}?sslrootcert=system`, [`${URL}?sslmode=verify-full`]],
  [`${URL}?sslrootcert=system.pem`, [`${URL}?sslrootcert=system.pem`]],
])('gives pg what it can read of %s', (url, expected) => {
  expect(urlsForPg(url)).toEqual(expected);
});
