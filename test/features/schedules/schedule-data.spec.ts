/** What `schedule()` takes as `data` and as `delay`, in the cluster and in its fake. */
import { ClusterCrons, OnClusterSchedule } from '@nest-cluster/core';
import { fakeCrons } from '@nest-cluster/testing';
import { JobStage } from '../jobs/jobs.fixture.js';

class Money {
  readonly #cents = 250;
  toJSON() {
    return `${this.#cents} ct`;
  }
}
class Secret {
  readonly #value = 1;
  get value() {
    return this.#value;
  }
}
class Dto extends Secret {
  constructor(readonly field: unknown) {
    super();
  }
}
class Failure extends Error {
  readonly status = 500;
  toJSON() {
    return {};
  }
}
class List extends Array<unknown> {}
class Table extends Map<string, unknown> {
  readonly label = 'prices';
}
const cycle = new Dto([]);
(cycle.field as unknown[]).push(cycle);
const plain = { at: new Date(5), bytes: Uint8Array.of(1), big: 1n, none: undefined };

const stage = new JobStage({ backend: 'engine' });
beforeAll(() => stage.start(() => [[OnClusterSchedule('mail')]], { schedules: 'indexed' }));
afterAll(() => stage.cluster.close());

describe.each([
  ['the cluster', () => stage.crons],
  ['the fake', fakeCrons],
])('%s', (_, open) => {
  it.each([
    ['own fields', new Dto(plain), { field: plain }],
    ['nested instances', { all: [new Dto(new Money())] }, { all: [{ field: '250 ct' }] }],
    ['instances in collections', new Set([new Dto(1)]), new Set([{ field: 1 }])],
    ['a URL', new URL('https://shop.example/'), 'https://shop.example/'],
    ['a subclass of Array', List.from([1]), [1]],
    ['a subclass of Map', new Table([['a', 1]]), new Map([['a', 1]])],
  ])('stores %s', async (_what, data, stored) => {
    const crons = open();
    await crons.schedule('mail', { name: 'one', delay: '1h', data });
    await crons.scheduleMany('mail', [{ name: 'two', delay: '1h', data }]);
    expect((await crons.listSchedules()).map((each) => each.data)).toEqual([stored, stored]);
  });

  it.each([
    ['an error', new Failure()],
    ['a function', () => 1],
    ['a promise', Object.assign(Promise.resolve(), { id: 1 })],
    ['a cycle', cycle],
    ['an instance with only private fields', new Secret()],
    ['a regular expression', /a/],
    ['a typed array', Float32Array.of(1)],
  ])('refuses %s, and names its place', async (_what, field) => {
    await expect(
      open().schedule('mail', { name: 'bad', delay: 0, data: new Dto(field) }),
    ).rejects.toMatchObject({
      code: 'CLUSTER_VALUE_INVALID',
      message: expect.stringMatching(/^value.field/),
    });
  });

  it('refuses a delay below minus ten years', async () => {
    await expect(open().schedule('mail', { name: 'bad', delay: -Date.now() })).rejects.toThrow('ten years');
  });
});

it.each([-1, '-5s', -9 * 365 * 86_400_000])(
  'runs a schedule with the delay %s as one for now',
  async (delay) => {
    const { now } = stage.cluster;
    stage.ticks.length = 0;
    await stage.crons.schedule('mail', { name: String(delay), delay });
    await stage.until(() => stage.ticks.length === 1);
    expect(stage.ticks[0]?.scheduledAt).toBe(now);
  },
);

it('compiles programs that pass fakeCrons as a callback, or extend ClusterCrons with private fields', () => {
  class Own extends ClusterCrons {
    private readonly options = 1;
    private readonly runtime = 2;
    private readonly budget = 3;
    sum() {
      return this.options + this.runtime + this.budget;
    }
  }
  const mocker: (token?: string | symbol | Function) => unknown = fakeCrons;
  const fakes = Array.from({ length: 2 }, fakeCrons);
  expect([mocker(Own), ...fakes]).toMatchObject([{ schedules: [] }, { schedules: [] }, { schedules: [] }]);
});
