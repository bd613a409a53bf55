/** The examples of the guide to schedules do what it says. */
import { ClusterCrons } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { requestCharge } from './printed/charge-once.js';
import { Charges } from './printed/charges.js';
import { Digests } from './printed/digests.js';
import { requestCharges } from './printed/request-charges.js';
import { retryFailedCharges } from './printed/retry-charges.js';
import { Mailer, Pager } from './services.js';

const MINUTE = 60_000;
let cluster: ClusterTestingModule;
let crons: ClusterCrons;
let digests: Digests;
const [send, alert] = [jest.fn(), jest.fn()];

const answerWith = (status: number): jest.SpyInstance =>
  jest.spyOn(globalThis, 'fetch').mockResolvedValue(new Response(null, { status }));

/** Each delay of the backoff is at most an hour. */
async function passRetries(): Promise<void> {
  for (let attempt = 1; attempt < 8; attempt++) {
    await cluster.advance(5_000);
    await cluster.skip(60 * MINUTE);
  }
  await cluster.advance(5_000);
}

beforeEach(async () => {
  jest.clearAllMocks();
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    now: '2030-06-03T05:59:00Z',
    nodes: ['a'],
    module: (clusterModule) => ({
      imports: [clusterModule],
      providers: [
        Charges,
        Digests,
        { provide: Mailer, useValue: { send } },
        { provide: Pager, useValue: { alert } },
      ],
    }),
  });
  crons = cluster.node('a').get(ClusterCrons);
  digests = cluster.node('a').get(Digests);
});

afterEach(async () => {
  await cluster.close();
  jest.restoreAllMocks();
});

it('sends the digest each Monday in the zone of its user', async () => {
  await digests.subscribe('ada', 'Europe/Warsaw');
  for (const ms of [MINUTE, 7 * 24 * 60 * MINUTE]) {
    await cluster.skip(ms);
    await cluster.advance(5_000);
  }
  expect(send.mock.calls).toEqual([
    ['ada', 'Digest of 2030-06-03T06:00:00.000Z'],
    ['ada', 'Digest of 2030-06-10T06:00:00.000Z'],
  ]);
});

it('repeats an interval until its end, and then deletes the schedule', async () => {
  await digests.startTrial('ada', new Date(cluster.now + 200 * MINUTE));
  for (let count = 0; count < 3; count++) {
    await cluster.skip(90 * MINUTE);
    await cluster.advance(5_000);
  }
  expect(send).toHaveBeenCalledTimes(2);
  expect(await crons.listSchedules()).toEqual([]);
});

it.each([
  [402, 1],
  [503, 8],
])(
  'gives up a charge with status %d after attempt %d, and runs it again on request',
  async (status, attempts) => {
    const provider = answerWith(status);
    await requestCharge(crons, '7', new Date(cluster.now));
    await passRetries();
    expect(alert.mock.calls).toEqual([[`charge/7 failed after attempt ${attempts}`]]);
    answerWith(200);
    await retryFailedCharges(crons);
    await cluster.advance(1_000);
    expect(provider).toHaveBeenCalledTimes(attempts + 1);
    expect(await crons.listSchedules()).toEqual([]);
  },
);

it('keeps the first charge of an order waiting while the provider is down', async () => {
  const provider = answerWith(200);
  await crons.pauseHandler('charge');
  expect(await requestCharge(crons, '7', new Date(cluster.now))).toBe(true);
  expect(await requestCharge(crons, '7', new Date(cluster.now + MINUTE))).toBe(false);
  await cluster.advance(5_000);
  expect(provider).not.toHaveBeenCalled();
  await crons.resumeHandler('charge');
  await cluster.advance(2_000);
  expect(provider).toHaveBeenCalledTimes(1);
});

it('charges each order of a list', async () => {
  const provider = answerWith(200);
  await cluster.finish(requestCharges(crons, ['7', '8'], new Date(cluster.now)));
  await cluster.advance(1_000);
  expect(provider).toHaveBeenCalledTimes(2);
});

it('retries the other charges if one is gone before its turn', async () => {
  answerWith(402);
  await cluster.finish(requestCharges(crons, ['7', '8', '9'], new Date(cluster.now)));
  await cluster.advance(1_000);
  const page = await crons.listSchedules();
  await crons.cancel('charge', '8');
  jest.spyOn(crons, 'listSchedules').mockResolvedValueOnce(page);
  const provider = answerWith(200).mockClear();
  await retryFailedCharges(crons);
  await cluster.advance(1_000);
  expect(provider).toHaveBeenCalledTimes(2);
});

it('gives a failing recurring charge no extra run', async () => {
  const provider = answerWith(503);
  await crons.schedule('charge', { name: '7', cron: '0 6 3 * *', data: { order: '7' } });
  await cluster.advance(MINUTE);
  await passRetries();
  expect(await crons.listSchedules({ failing: true })).toHaveLength(1);
  await retryFailedCharges(crons);
  await cluster.advance(1_000);
  expect(provider).toHaveBeenCalledTimes(8);
});

it('makes the monthly charge that was due during a pause', async () => {
  const provider = answerWith(200);
  await crons.schedule('charge', { name: 'ada', cron: '0 6 3 * *', data: { order: '7' } });
  await crons.pauseHandler('charge');
  await cluster.advance(MINUTE + 20_000);
  expect(provider).not.toHaveBeenCalled();
  await crons.resumeHandler('charge');
  await cluster.advance(2_000);
  expect(provider).toHaveBeenCalledTimes(1);
});
