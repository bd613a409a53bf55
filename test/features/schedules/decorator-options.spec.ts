/** The options of `@WithLock()` and `@WithRateLimit()` on a handler may be an instance of a class with getters. */
import { OnClusterSchedule, WithLock, WithRateLimit } from '@nest-cluster/core';
import { BacklogStage } from './backlog.fixture.js';

class Limits {
  readonly #count = 2;
  get limit(): number {
    return this.#count;
  }
  get intervalMs(): number {
    return 8_000;
  }
  get permits(): number {
    return this.#count;
  }
}

it.each([
  ['a lock', WithLock('api', new Limits())],
  ['a rate limit', WithRateLimit('api', new Limits())],
])('%s follows the getters of its options', async (_what, gate) => {
  const stage = new BacklogStage('the index');
  await stage.startWith(OnClusterSchedule('mail'), gate);
  try {
    stage.work = stage.lasting(7_000);
    await stage.add(3);
    await stage.cluster.advance(6_000);
    expect(stage.ticks).toHaveLength(2);
  } finally {
    await stage.cluster.close();
  }
});
