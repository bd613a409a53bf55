import { fakeCrons } from './index.js';

it('keeps, replaces, pauses and cancels schedules', async () => {
  const crons = fakeCrons();
  await crons.schedule('mail', { name: 'b', delay: '1m' });
  await crons.schedule('mail', { name: 'a', delay: '1m' });
  await crons.schedule('mail', { name: 'a', every: '1h', data: 2 });
  expect(await crons.schedule('mail', { name: 'a', delay: 0 }, { if: 'absent' })).toBe(false);
  await crons.pause('mail', 'b');
  await crons.run('mail', 'a');
  expect(crons.requested).toEqual(['mail/a']);
  expect(await crons.listSchedules({ limit: 1 })).toMatchObject([{ data: 2, next: crons.now + 3_600_000 }]);
  expect(await crons.listSchedules({ after: 'mail/a' })).toMatchObject([{ name: 'b', isPaused: true }]);
  expect([await crons.cancel('mail', 'b'), await crons.cancel('mail', 'b')]).toEqual(['cancelled', 'absent']);
  await crons.pauseHandler('mail');
  expect(crons.handlers()).toMatchObject([{ name: 'mail', schedules: 1, isPaused: true }]);
});

it('refuses what the cluster refuses', async () => {
  const crons = fakeCrons();
  await expect(crons.schedule('mail', { name: 'a' })).rejects.toThrow('needs either');
  await expect(
    crons.schedule('mail', { name: 'a', delay: 0, data: 'x'.repeat(20_000) }),
  ).rejects.toMatchObject({ code: 'CLUSTER_VALUE_TOO_LARGE' });
  await expect(crons.run('mail', 'a')).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
});

it('takes larger data with scheduleDataBytesMax', async () => {
  const crons = fakeCrons({ scheduleDataBytesMax: 65_536 });
  await crons.scheduleMany('mail', [{ name: 'a', delay: 0, data: 'x'.repeat(60_000) }]);
  expect(crons.createTick('mail', 'a').data).toHaveLength(60_000);
  await expect(crons.schedule('mail', { name: 'b', delay: 0, data: 'x'.repeat(70_000) })).rejects.toThrow(
    'exceeds 65536 bytes',
  );
  expect(() => fakeCrons({ scheduleDataBytesMax: 2 ** 20 })).toThrow('from 16384 to 262144');
});

it('empties a handler, and keeps its pause', async () => {
  const crons = fakeCrons();
  for (const handler of ['mail', 'sms']) await crons.schedule(handler, { name: 'a', delay: 0 });
  await crons.pauseHandler('mail');
  expect([await crons.cancelAll('mail'), await crons.cancelAll('mail')]).toEqual([1, 0]);
  await crons.schedule('mail', { name: 'b', delay: 0 });
  expect(crons.schedules).toMatchObject([{ id: 'mail/b', isPaused: true }, { id: 'sms/a' }]);
});
