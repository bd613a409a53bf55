/** The examples of limits and of the history do what their pages say. */
import type { Provider, Type } from '@nestjs/common';
import { ClusterCrons, ClusterLocks, ClusterRateLimiter } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Catalogue } from './printed/job-locked.js';
import { Contacts } from './printed/limited-handler.js';
import { Invitations, Mailer } from './limited-service-example.js';
import { Webhooks } from './printed/retried-webhooks.js';
import { Audit } from './printed/run-ended.js';
import { Reminders } from './printed/run-history.js';
import { Exports } from './printed/tenant-turns.js';
import { AuditLog, Files, SearchIndex, Smtp } from './services.js';

let cluster: ClusterTestingModule;
const get = <Instance>(type: Type<Instance>): Instance => cluster.node('a').get(type);

async function startNode(...providers: Provider[]): Promise<ClusterCrons> {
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

it.each(['seconds', 'a date'])(
  'a webhook is retried after its Retry-After with %s, and otherwise after its backoff',
  async (form) => {
    const times: number[] = [];
    jest.spyOn(globalThis, 'fetch').mockImplementation(async () => {
      const status = [429, 503][times.push(cluster.now) - 1];
      const after = form === 'seconds' ? '30' : new Date(cluster.now + 30_500).toUTCString();
      return new Response(null, { status, headers: { 'Retry-After': after } });
    });
    const crons = await startNode(Webhooks);
    jest.spyOn(Date, 'now').mockImplementation(() => cluster.now);
    await cluster.finish(
      crons.schedule('webhook', { name: 'a', delay: 0, data: { url: 'https://a.example' } }),
    );
    await cluster.advance(90_000);
    expect(times.map((at) => Math.round((at - times[0]!) / 1_000))).toEqual([0, 30, 32]);
  },
);

it('a tenant with a backlog takes two slots, and another tenant does not wait for it', async () => {
  const begun: string[] = [];
  const ends: (() => void)[] = [];
  const files = { export: (name: string) => new Promise<void>((end) => (begun.push(name), ends.push(end))) };
  const crons = await startNode(Exports, { provide: Files, useValue: files });
  const schedules = ['a1', 'a2', 'a3', 'a4', 'b1'].map((name) => ({
    name,
    delay: 0,
    data: { tenant: name[0] },
  }));
  await cluster.finish(crons.scheduleMany('export', schedules));
  await cluster.advance(10_000);
  expect(begun.map((name) => name.charAt(0)).sort()).toEqual(['a', 'a', 'b']);
  await cluster.finish(crons.pauseHandler('export'));
  for (const end of ends) end();
});

it('a run that is cancelled while its service waits sends no mail', async () => {
  const send = jest.fn();
  const crons = await startNode(Invitations, Mailer, { provide: Smtp, useValue: { send } });
  await cluster.finish(get(ClusterRateLimiter).pause('mail', '10s'));
  for (const name of ['ada', 'bob']) await cluster.finish(crons.schedule('invite', { name, delay: 0 }));
  await cluster.advance(3_000);
  expect(await cluster.finish(crons.cancel('invite', 'ada'))).toBe('running');
  await cluster.advance(15_000);
  expect(send.mock.calls).toEqual([['bob']]);
});

it('a job waits for its lock for longer than other calls do', async () => {
  const rebuild = jest.fn();
  const crons = await startNode(Catalogue, { provide: SearchIndex, useValue: { rebuild } });
  const lock = await cluster.finish(get(ClusterLocks).acquire('import'));
  await cluster.finish(crons.run('reindex'));
  await cluster.advance(45_000);
  expect(rebuild).not.toHaveBeenCalled();
  await lock?.release();
  await cluster.eventually('the job has run', () => rebuild.mock.calls.length === 1);
});

it('a run is reported, found and erased', async () => {
  jest.spyOn(console, 'log').mockImplementation(() => undefined);
  const write = jest.fn();
  const crons = await startNode(Reminders, Audit, { provide: AuditLog, useValue: { write } });
  await cluster.finish(crons.schedule('remind', { name: 'ada', delay: 0 }));
  await cluster.advance(3_000);
  expect(write.mock.calls).toEqual([['ada: attempt 1 is done']]);
  expect(await cluster.finish(get(Reminders).findLastReminder('ada'))).toBeDefined();
  await cluster.finish(get(Reminders).forgetUser('ada'));
  expect(await cluster.finish(get(Reminders).findLastReminder('ada'))).toBeUndefined();
});
