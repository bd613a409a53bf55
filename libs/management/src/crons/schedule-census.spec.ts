import type { CronStatus, ScheduleHandlerStatus, ScheduleQuery } from '@nest-cluster/core';
import { ScheduleCensus } from './schedule-census.js';

/** The last schedule of each handler is paused. `reported`: the numbers that the handlers have, if they are outdated. */
function prepare(sizes: Readonly<Record<string, number>>, reported = sizes) {
  const all = Object.entries(sizes).flatMap(([handler, size]) =>
    Array.from({ length: size }, (_, at) => {
      const id = `${handler}/${String(at).padStart(5, '0')}`;
      return { id, handler, isPaused: at === size - 1 } as CronStatus;
    }),
  );
  const timers: [ms: number, fire: () => void][] = [];
  const engine = { read: 0, isDown: false };
  const listSchedules = async ({ handler, after = '', limit }: ScheduleQuery = {}): Promise<CronStatus[]> => {
    if (engine.isDown) throw new Error('down');
    const page = all
      .filter((each) => each.id > after && each.handler === (handler ?? each.handler))
      .slice(0, limit);
    engine.read += page.length;
    return page;
  };
  const handlers = (): ScheduleHandlerStatus[] =>
    Object.entries(reported).map(([name, schedules]) => ({ name, schedules }) as ScheduleHandlerStatus);
  const census = new ScheduleCensus(
    { handlers, listSchedules },
    { background: (ms, fire) => (timers.push([ms, fire]), () => undefined) },
  );
  return { census, engine, timers };
}

describe('the counts of the schedules', () => {
  it('are exact up to 10,000', async () => {
    expect(await prepare({ digest: 9_000, mail: 1_000 }).census.countSchedules(undefined)).toMatchObject({
      total: 10_000,
      states: { scheduled: 9_998, paused: 2 },
      isPartial: false,
    });
  });

  it('are lower bounds above that, which include the small handlers', async () => {
    const { census, engine } = prepare({ digest: 30_000, mail: 20 });
    expect(await census.countSchedules(undefined)).toMatchObject({
      total: 30_020,
      states: { scheduled: 9_999, paused: 1 },
      isPartial: true,
    });
    expect(engine.read).toBeLessThanOrEqual(10_500);
    expect(await census.countSchedules('mail')).toMatchObject({ total: 20, isPartial: false });
  });

  it('do not trust outdated numbers of the handlers', async () => {
    const { census } = prepare({ mail: 11_000 }, { mail: 1 });
    expect(await census.countSchedules('mail')).toMatchObject({ total: 10_001, isPartial: true });
  });

  it('are shared by all pages for a time that grows with their cost', async () => {
    const { census, engine, timers } = prepare({ mail: 3_000 });
    await Promise.all([census.countSchedules('mail'), census.countSchedules('mail')]);
    await census.countSchedules('mail');
    expect([engine.read, timers.map(([ms]) => ms)]).toEqual([3_000, [3_000]]);
    timers[0]?.[1]();
    await census.countSchedules('mail');
    expect(engine.read).toBe(6_000);
  });

  it('are taken anew after a failure, and each time if there are few', async () => {
    const { census, engine } = prepare({ mail: 10 });
    engine.isDown = true;
    await expect(census.countSchedules('mail')).rejects.toThrow('down');
    engine.isDown = false;
    await census.countSchedules('mail');
    await census.countSchedules('mail');
    expect(engine.read).toBe(20);
  });
});
