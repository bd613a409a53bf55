import { Readable } from 'node:stream';
import { Gateway } from './gateway.js';

it.each([
  [400, 'etcdserver: rpc not supported for learner', ['a', 'b']],
  [429, 'etcdserver: too many requests', ['a', 'b']],
  [404, '404 page not found', ['a', 'b']],
  [404, 'etcdserver: requested lease not found', ['a']],
  [403, 'etcdserver: permission denied', ['a']],
  [429, 'etcdserver: mvcc: database space exceeded', ['a']],
  [503, 'etcdserver: request timed out', ['a']],
])('sends a write that gets %i "%s" to the servers %j', async (status, message, expected) => {
  const asked: string[] = [];
  const fetch = async (url: string) => {
    asked.push(url);
    return { status, body: Readable.from([Buffer.from(JSON.stringify({ message }))]) };
  };
  const gateway = new Gateway({ endpoints: ['a', 'b'], user: undefined, fetch }, 60_000);
  await expect(gateway.callOnce('', {}, new AbortController().signal)).rejects.toThrow(message);
  expect(asked).toEqual(expected);
});
