import type { CronStatus, ScheduleHandlerStatus } from '@nest-cluster/core';
import { ScheduleCensus } from './schedule-census.js';
import { abridgeData, previewOf, type ScheduleSource } from './schedule-previews.js';
import { findSchedules } from './schedule-search.js';

const DATA = { html: 'x'.repeat(200_000), to: 'ada' };
const SIZES = { large: 900, small: 950 };
const ALL = Object.entries(SIZES).flatMap(([handler, length]) => {
  const data = handler === 'large' ? abridgeData(DATA, 200_000) : 1;
  return Array.from({ length }, (_, at) => ({ id: `${handler}/${1_000 + at}`, handler, data }) as CronStatus);
});
const source: ScheduleSource = {
  handlers: () =>
    Object.entries(SIZES).map(([name, schedules]) => ({ name, schedules }) as ScheduleHandlerStatus),
  hasLargeData: (handler) => handler !== 'small',
  listSchedules: async ({ handler, after = '', limit }) =>
    ALL.filter((each) => each.id > after && each.handler === (handler ?? each.handler)).slice(0, limit),
};

it('shows abridged data as it shows the whole', () => {
  expect(previewOf(abridgeData(DATA, 200_000))).toBe(previewOf(DATA));
});

it('counts only some schedules with large data, and those after all others', async () => {
  const background = jest.fn();
  const { handlers, ...rest } = await new ScheduleCensus(source, { background }).countSchedules(undefined);
  expect(handlers?.map(({ name, states }) => `${name} ${states.scheduled}`)).toEqual([
    'small 950',
    'large 362',
  ]);
  expect(rest).toMatchObject({ total: 1_850, isPartial: true });
  expect(background).toHaveBeenCalledWith(10_000, expect.any(Function));
});

it('ends a search among large data early, with a cursor', async () => {
  const search = {
    handler: undefined,
    failing: false,
    prefix: '',
    after: undefined,
    limit: 50,
    matches: () => false,
  };
  expect(await findSchedules(source, search)).toEqual({ schedules: [], last: 'large/1499' });
});
