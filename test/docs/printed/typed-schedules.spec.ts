import { fakeCrons } from '@nest-cluster/testing';
import { Carts, type Schedules } from './typed-schedules.js';

it('reminds of a cart after 15 minutes', async () => {
  const crons = fakeCrons<Schedules>();
  const send = jest.fn();
  const carts = new Carts(crons, { send });
  await carts.leave('ada', 7);
  expect(crons.schedules).toMatchObject([{ name: 'ada', at: crons.now + 15 * 60_000 }]);
  await carts.remind(crons.createTick('remind-of-cart', 'ada'));
  expect(send).toHaveBeenCalledWith('ada', 'Cart 7');
});
