import { fakeCrons } from '@nest-cluster/testing';
import { Carts, type Schedules } from './typed-schedules.js';

it('reminds of a cart after 15 minutes', async () => {
  const crons = fakeCrons<Schedules>();
  const carts = new Carts(crons);
  await carts.leave('ada', 7);
  expect(crons.schedules).toMatchObject([{ name: 'ada', at: crons.now + 15 * 60_000 }]);
  carts.remind(crons.createTick('remind-of-cart', 'ada'));
  expect(carts.reminded).toEqual([7]);
});
