import { openDatabase } from './database.js';

const columns = { era: 'now', record: null };
const answering = (answer: unknown) => ({ query: async () => answer });

describe('a client of the application', () => {
  it.each([
    ['rows', answering([columns])],
    ['an object with rows', answering({ rows: [columns] })],
    ['rows by unsafe()', { unsafe: async () => [columns], listen: () => Promise.reject(new Error()) }],
  ])('may return %s', async (_, client) => {
    const database = await openDatabase(client);
    await expect(database.query('select')).resolves.toEqual([['now', null]]);
    expect(database.close).toBeUndefined();
  });

  it.each([undefined, null, 7, {}])('must not return %p', async (answer) => {
    const database = await openDatabase(answering(answer));
    await expect(database.query('select')).rejects.toThrow('returned no rows');
  });

  it.each([
    [
      { message: '', code: 'ECONNREFUSED' },
      { message: 'ECONNREFUSED', code: 'CONNECTION' },
    ],
    [
      { message: 'starting up', code: '57P03' },
      { message: 'starting up', code: 'CONNECTION' },
    ],
    [
      { message: 'wrong password', code: '28P01' },
      { message: expect.stringMatching(/^wrong password: check user/), code: '28P01' },
    ],
  ])('may fail with %p', async (error, expected) => {
    const database = await openDatabase({ query: () => Promise.reject(Object.assign(new Error(), error)) });
    await expect(database.query('select')).rejects.toMatchObject(expected);
  });

  it('gets one statement at a time from all its users if it is a Client of pg', async () => {
    const steps: string[] = [];
    const query = async (sql: string) => {
      steps.push(`begin ${sql}`);
      await new Promise(setImmediate);
      steps.push(`end ${sql}`);
      return [];
    };
    const client = { query, connectionParameters: {} };
    const [lease, store] = [await openDatabase(client), await openDatabase(client)];
    await Promise.all([lease.query('one'), store.query('two')]);
    expect(steps).toEqual(['begin one', 'end one', 'begin two', 'end two']);
    for (const database of [lease, store]) database.close?.();
  });
});
