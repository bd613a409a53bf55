import { EventEmitter, on } from 'node:events';
import { ClusterBus, keyOf, LEADER } from '@nest-cluster/core';
import { BehaviorSubject, concat, EMPTY, of, range, throwError } from 'rxjs';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
const bus = (name: string) => cluster.node(name).get<ClusterBus>(ClusterBus);

beforeAll(async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a', 'b', 'c'],
    module: (node) => ({ imports: [node] }),
  });
});
afterAll(() => cluster.close());

async function all(stream: AsyncIterable<unknown>, values: unknown[] = []): Promise<unknown[]> {
  for await (const value of stream) values.push(value);
  return values;
}

describe('a topic with a wildcard', () => {
  it('gets each matching message once and in order, but none of the library', async () => {
    const [orders, everything]: [string[], string[]] = [[], []];
    const ends = [
      bus('b').handle('order.*', ({ topic }) => orders.push(topic)),
      bus('c').handle('*', ({ topic }) => everything.push(topic)),
    ];
    await cluster.eventually('both are known', () => bus('a').handlersOf('order.paid').length === 2);
    const topics = ['order.paid', 'order.line.added', 'order.*', 'orders'];
    for (const topic of [...topics, 'socket.io', 'graphql', 'pattern:x', 'nest-cluster:x'])
      bus('a').publish(topic);
    await cluster.advance(100);
    expect([orders, everything]).toEqual([topics.slice(0, 3), topics]);
    for (const end of ends) end();
    await cluster.eventually('both are gone', () => bus('a').handlersOf('order.paid').length === 0);
  });

  it('answers only requests that have no closer handler', async () => {
    for (const topic of ['user.*', 'user.get', 'user.mail.*']) bus('b').handle(topic, () => topic);
    bus('c').handle('user.*', () => 'c');
    await cluster.advance(100);
    const answers = ['user.get', 'user.mail.get', 'user.put'].map((topic) => bus('a').request('b', topic));
    expect(await Promise.all(answers)).toEqual(['user.get', 'user.mail.*', 'user.*']);
    for (const key of '12345678') expect(await bus('a').request(keyOf(key), 'user.get')).toBe('user.get');
  });
});

describe('a streamed answer (B8)', () => {
  it.each(['a', 'b'])('from %s has all values in order, and then the end or the error', async (node) => {
    const answers = [
      7,
      EMPTY,
      Promise.resolve(of(undefined, 1)),
      concat(
        range(200),
        throwError(() => new Error('torn')),
      ),
    ];
    bus(node).handle('values', ({ body }) => answers[body as number]);
    const read = (index: number, values?: unknown[]) => all(bus('a').stream(node, 'values', index), values);
    expect([await read(0), await read(1), await read(2)]).toStrictEqual([[7], [], [undefined, 1]]);
    const values: unknown[] = [];
    await expect(read(3, values)).rejects.toThrow('torn');
    expect(values).toEqual(Array.from({ length: 200 }, (_, index) => index));
    await expect(bus('a').request(node, 'values', 1)).rejects.toThrow('read it with ClusterBus.stream()');
  });

  it.each([
    [1, 65],
    [100_000, 4],
  ])('pauses a generator of %i bytes after %i values, and ends it with the loop', async (bytes, ahead) => {
    let [made, hasEnded] = [0, false];
    const end = bus('b').handle('endless', async function* () {
      try {
        for (;;) yield await Promise.resolve(String(made++).padEnd(bytes));
      } finally {
        hasEnded = true;
      }
    });
    for await (const _value of bus('a').stream('b', 'endless')) {
      await cluster.advance(10_000);
      expect([made, hasEnded]).toEqual([ahead, false]);
      break;
    }
    await cluster.eventually('it has ended', () => hasEnded);
    end();
  });

  it('ends while it waits for a value: by return, by the signal, and by the timeout', async () => {
    const source = new EventEmitter();
    bus('b').handle('quiet', () => on(source, 'value'));
    const controller = new AbortController();
    const streams = [{}, { signal: controller.signal }, {}].map((options) =>
      bus('a').stream('b', 'quiet', 0, options),
    );
    const results = Promise.allSettled(streams.map((stream) => all(stream)));
    await cluster.eventually('all run at once', () => source.listenerCount('value') === 3);
    await streams[0]?.return?.();
    controller.abort(new Error('enough'));
    expect(await cluster.finish(results)).toMatchObject([
      { value: [] },
      { reason: { message: 'enough' } },
      { reason: { code: 'CLUSTER_CALL_TIMEOUT' } },
    ]);
    await cluster.eventually('all have ended', () => source.listenerCount('value') === 0);
  });

  it.each([
    ['CLUSTER_BUSY', 'x'.repeat(1_000_000)],
    ['CLUSTER_VALUE_INVALID', Symbol('value')],
  ])('fails with the cause %s instead of leaving values out', async (code, value) => {
    const source = new BehaviorSubject<unknown>(0);
    bus('b').handle(code, () => source);
    const stream = bus('a').stream('b', code);
    await stream.next();
    for (let count = 0; count < 20; count++) source.next(value);
    await expect(all(stream)).rejects.toMatchObject({ code: 'CLUSTER_HANDLER_FAILED', cause: { code } });
    expect(source.observed).toBe(false);
  });

  it('fails at both ends when the leader is cut off', async () => {
    const leader = cluster.leader?.name ?? '';
    const others = ['a', 'b', 'c'].filter((name) => name !== leader);
    const source = new BehaviorSubject(0);
    bus(leader).handle('led', () => source);
    const streams = [leader, others[0] ?? ''].map((name) => bus(name).stream(LEADER, 'led'));
    for (const stream of streams) await stream.next();
    cluster.split([leader], others);
    expect(await cluster.finish(Promise.allSettled(streams.map((stream) => all(stream))))).toMatchObject([
      { reason: { code: 'CLUSTER_HANDLER_FAILED' } },
      { reason: { code: 'CLUSTER_NODE_DOWN' } },
    ]);
    expect(source.observed).toBe(false);
  });
});
