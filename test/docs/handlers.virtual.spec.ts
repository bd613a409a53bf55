/** The examples of limits, of the history and of the move from Bull do what their pages say. */
import type { Type } from '@nestjs/common';
import { ClusterCrons, ClusterLocks, ClusterRateLimiter } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Receipts } from './printed/bull-after.js';
import { Catalogue } from './printed/job-locked.js';
import { Contacts } from './printed/limited-handler.js';
import { Invitations, Mailer } from './printed/limited-service.js';
import { Audit } from './printed/run-ended.js';
import { Reminders } from './printed/run-history.js';

let cluster: ClusterTestingModule;
const get = <Provider>(type: Type<Provider>): Provider => cluster.node('a').get(type);

async function startNode(...providers: Type[]): Promise<ClusterCrons> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    nodes: ['a'],
    options: { schedules: 'indexed' },
    module: (clusterModule) => ({ imports: [clusterModule], providers }),
  });
  return get(ClusterCrons);
}

afterEach(async () => {
  await cluster.close();
  jest.restoreAllMocks();
});

it('a limited handler spreads its calls', async () => {
  const times: number[] = [];
  jest.spyOn(globalThis, 'fetch').mockImplementation(async () => {
    times.push(cluster.now);
    return new Response();
  });
  const crons = await startNode(Contacts);
  const schedules = ['1', '2', '3', '4'].map((name) => ({ name, delay: 0, data: { tenant: 'acme' } }));
  await cluster.finish(crons.scheduleMany('sync-contact', schedules));
  await cluster.eventually('all contacts are sent', () => times.length === 4);
  expect(Math.max(...times) - Math.min(...times)).toBeGreaterThanOrEqual(300);
});

it('a run that is cancelled while its service waits sends no mail', async () => {
  const crons = await startNode(Invitations, Mailer);
  await cluster.finish(get(ClusterRateLimiter).pause('mail', '10s'));
  for (const name of ['ada', 'bob']) await cluster.finish(crons.schedule('invite', { name, delay: 0 }));
  await cluster.advance(3_000);
  expect(await cluster.finish(crons.cancel('invite', 'ada'))).toBe('running');
  await cluster.advance(15_000);
  expect(get(Mailer).sent).toEqual(['bob']);
});

it('a job waits for its lock for longer than other calls do', async () => {
  const crons = await startNode(Catalogue);
  const lock = await cluster.finish(get(ClusterLocks).acquire('import'));
  await cluster.finish(crons.run('reindex'));
  await cluster.advance(45_000);
  expect(get(Catalogue).runs).toBe(0);
  await lock?.release();
  await cluster.eventually('the job has run', () => get(Catalogue).runs === 1);
});

it('a run is reported, found and erased', async () => {
  jest.spyOn(console, 'log').mockImplementation(() => undefined);
  const crons = await startNode(Reminders, Audit);
  await cluster.finish(crons.schedule('remind', { name: 'ada', delay: 0 }));
  await cluster.advance(3_000);
  expect(get(Audit).lines).toEqual(['ada: attempt 1 is done']);
  expect(await cluster.finish(get(Reminders).findLastReminder('ada'))).toBeDefined();
  await cluster.finish(get(Reminders).forgetUser('ada'));
  expect(await cluster.finish(get(Reminders).findLastReminder('ada'))).toBeUndefined();
});

it('the former queue keeps the first receipt of an order', async () => {
  const crons = await startNode(Receipts);
  await cluster.finish(crons.pauseHandler('receipt'));
  for (const to of ['ada', 'bob']) await cluster.finish(get(Receipts).request('7', to));
  await cluster.finish(crons.resumeHandler('receipt'));
  await cluster.advance(3_000);
  expect(get(Receipts).sent).toEqual(['ada']);
});
