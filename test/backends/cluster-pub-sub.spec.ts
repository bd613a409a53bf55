import { Logger } from '@nestjs/common';
import { ClusterBus } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { ClusterPubSub } from '@nest-cluster/graphql';

class Author {
  constructor(
    readonly name: string,
    private readonly password = 'secret',
  ) {}

  hash(): number {
    return this.password.length;
  }

  toJSON(): object {
    return { name: this.name };
  }
}

class Comment {
  readonly at = new Date(7);
  readonly greet = (): string => this.text;

  constructor(
    readonly text: string,
    readonly by = new Author('ada'),
  ) {}
}

describe('a pub-sub engine on the cluster', () => {
  let cluster: ClusterTestingModule;
  let errors: jest.SpyInstance;
  let warnings: jest.SpyInstance;

  beforeAll(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node], providers: [ClusterPubSub] }),
    });
    await cluster.eventually('all know the topic', () => cluster.nodes.every(knowsAll));
  });

  beforeEach(() => {
    errors = jest.spyOn(Logger.prototype, 'error').mockImplementation(() => undefined);
    warnings = jest.spyOn(Logger.prototype, 'warn').mockImplementation(() => undefined);
  });

  afterEach(async () => {
    // Events of this test may still be on their way.
    await cluster.advance(0);
    jest.restoreAllMocks();
  });
  afterAll(() => cluster.close());

  const at = (index: number): ClusterPubSub =>
    cluster.nodes.filter(({ isRunning }) => isRunning)[index]?.get(ClusterPubSub) as ClusterPubSub;

  it('sends subclasses of built-in types, and instances within a Map or a Set', async () => {
    class Lines extends Array<number> {}
    class Authors extends Map<string, Author> {}
    class Day extends Date {}
    const [sender, receiver] = cluster.nodes.map((node) => node.get(ClusterPubSub));
    const got: unknown[] = [];
    await receiver?.subscribe('types', (payload) => got.push(payload));
    const ada = new Author('ada');
    await sender?.publish('types', [Lines.from([1]), new Authors([['a', ada]]), new Set([ada]), new Day(7)]);
    await cluster.eventually('it has arrived', () => got.length > 0);
    expect(got).toEqual([[[1], new Map([['a', { name: 'ada' }]]), new Set([{ name: 'ada' }]), new Date(7)]]);
  });

  it('delivers events to the subscribers on all nodes, also on the one that published, in order', async () => {
    const heard: unknown[][] = [[], [], []];
    const ids = await Promise.all(
      heard.map((events, index) => at(index).subscribe('added', (event) => events.push(event))),
    );
    for (const id of [1, 2, 3]) await at(0).publish('added', { id });
    await at(0).publish('removed', { id: 4 });
    await cluster.eventually('all have received them', () => heard.every(({ length }) => length === 3));
    expect(heard).toEqual([1, 2, 3].map(() => [{ id: 1 }, { id: 2 }, { id: 3 }]));
    ids.forEach((id, index) => at(index).unsubscribe(id));
  });

  it('sends a Date as a Date, and instances as plain objects without what their toJSON() hides', async () => {
    const heard: unknown[] = [];
    const id = await at(1).subscribe('added', (event) => heard.push(event));
    await at(0).publish('added', { added: [new Comment('hello')], bytes: new Uint8Array([1, 2]) });
    await cluster.eventually('it has arrived', () => heard.length === 1);
    expect(heard).toEqual([
      { added: [{ at: new Date(7), text: 'hello', by: { name: 'ada' } }], bytes: new Uint8Array([1, 2]) },
    ]);
    at(1).unsubscribe(id);
  });

  it('ends a subscription without a trace', async () => {
    const [events, other] = [
      at(0).asyncIterableIterator('added'),
      at(0).asyncIterableIterator(['added', 'x']),
    ];
    const [first, second] = [events.next(), other.next()];
    await at(1).publish('added', 1);
    await expect(Promise.all([first, second])).resolves.toMatchObject([{ value: 1 }, { value: 1 }]);
    const pending = events.next();
    await Promise.all([events.return(), other.return()]);
    await expect(pending).resolves.toEqual({ value: undefined, done: true });
    const { byTrigger, triggers } = at(0) as unknown as Record<string, Map<unknown, unknown>>;
    expect([byTrigger?.size, triggers?.size]).toEqual([0, 0]);
    expect(() => at(0).unsubscribe(99)).not.toThrow();
  });

  it.each(['return', 'throw'] as const)(
    'ends the reads around an early %s(), and keeps no subscription',
    async (end) => {
      const [read, unread] = [at(0).asyncIterableIterator('early'), at(0).asyncIterableIterator('early')];
      const first = read.next();
      await Promise.allSettled([read, unread].map((events) => events[end](new Error('the client left'))));
      const subscribe = jest.spyOn(at(0), 'subscribe');
      const results: unknown[] = [];
      for (const next of [first, read.next(), unread.next()])
        void next.then(({ done }) => results.push(done));
      await cluster.advance(10);
      expect(results).toEqual([true, true, true]);
      expect(subscribe).not.toHaveBeenCalled();
    },
  );

  it('sends a Buffer as a Buffer, and a Uint8Array as it is', async () => {
    const heard: string[] = [];
    const id = await at(1).subscribe('bytes', (event) => heard.push(String(event)));
    for (const event of [Buffer.from('hi'), [{ toJSON: () => Buffer.from('ho') }], new Uint8Array([1, 2])])
      await at(0).publish('bytes', event);
    await cluster.eventually('all have arrived', () => heard.length === 3);
    at(1).unsubscribe(id);
    expect(heard).toEqual(['hi', 'ho', '1,2']);
  });

  it('goes on after a subscriber that throws or rejects', async () => {
    const heard: unknown[] = [];
    const ids = await Promise.all([
      at(0).subscribe('added', () => {
        throw new Error('a bug');
      }),
      at(0).subscribe('added', () => Promise.reject(new Error('another bug'))),
      at(0).subscribe('added', (event) => heard.push(event)),
    ]);
    await at(1).publish('added', 1);
    await at(1).publish('added', 2);
    await cluster.eventually('both have arrived', () => heard.length === 2);
    await cluster.eventually('all errors are logged', () => errors.mock.calls.length === 4);
    for (const id of ids) at(0).unsubscribe(id);
  });

  it('drops events for a subscriber that is too slow, and says so once', async () => {
    const events = at(0).asyncIterableIterator<number>('added');
    const first = events.next();
    let last = 0;
    const id = await at(0).subscribe('added', (event) => (last = event as number));
    for (let event = 1; event <= 10_005; event++) await at(0).publish('added', event);
    await cluster.eventually('all were delivered', () => last === 10_005);
    await expect(first).resolves.toMatchObject({ value: 1 });
    const slow = warnings.mock.calls.filter(([text]) => String(text).includes('subscriber'));
    expect(slow).toEqual([['a subscriber of added is too slow: events are dropped']]);
    for (let event = 2; event <= 10_000; event++) await events.next();
    const next = events.next();
    await at(0).publish('added', 'new');
    await expect(next).resolves.toMatchObject({ value: 'new' });
    await events.return();
    at(0).unsubscribe(id);
  });

  it('rejects what it cannot send, and logs it for callers that do not wait', async () => {
    const circular: { self?: unknown } = {};
    circular.self = circular;
    void at(0).publish('added', circular);
    await expect(at(0).publish('added', circular)).rejects.toMatchObject({ code: 'CLUSTER_VALUE_INVALID' });
    await expect(at(0).publish('added', 'x'.repeat(2 ** 24))).rejects.toMatchObject({
      code: 'CLUSTER_VALUE_TOO_LARGE',
    });
    expect(errors).toHaveBeenCalledTimes(3);
  });

  it('reaches the other nodes after one has stopped', async () => {
    const heard: unknown[] = [];
    await at(2).subscribe('added', (event) => heard.push(event));
    await cluster.node('node-2').stop();
    await at(0).publish('added', 'after');
    await cluster.eventually('it has arrived', () => heard.length === 1);
  });
});

function knowsAll(node: ClusterTestingModule['nodes'][number]): boolean {
  return node.get(ClusterBus).handlersOf('graphql').length === 3;
}
