/** What each view says about a schedule in each situation (C13). */
import { Registry } from 'prom-client';
import {
  ClusterCrons,
  ClusterLocks,
  ClusterRateLimiter,
  OnClusterSchedule,
  PostponeError,
  WithLock,
  WithRateLimit,
  type ClusterTick,
} from '@nest-cluster/core';
import type { SchedulesResponse } from '@nest-cluster/management/internal';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { MemoryEngine } from '@nest-cluster/testing';
import { DocumentedApi } from '../../support/documented-api.js';
import { startNodes, type ManagedNode } from '../../support/management-app.js';
import { answered, time } from '../../support/virtual-nodes.js';

/** A delay is reported after five minutes. */
const LONG_MS = 320_000;
let node: ManagedNode;
let crons: ClusterCrons;
let registry: Registry;
let work: (tick: ClusterTick) => unknown;

const keyOf = ({ name }: { name: string }) => name.charAt(0);
class Mail {
  @OnClusterSchedule('mail', { attempts: 2, backoffMs: '1h', concurrency: 1, concurrencyKey: keyOf })
  @WithRateLimit(keyOf, { limit: 100, intervalMs: 1_000 })
  @WithLock('mail')
  send(tick: ClusterTick): unknown {
    return work(tick);
  }
}

const hang = ({ signal }: ClusterTick) => new Promise((end) => signal.addEventListener('abort', end));
const throws = (error: Error) => () => Promise.reject(error);
const act = (call: Promise<unknown>, ms = 2_000) => time.finish(call).then(() => time.advance(ms));
function add(then: typeof work, ms?: number, more = {}): Promise<void> {
  work = then;
  return act(crons.schedule('mail', { name: 'a1', delay: 0, ...more }), ms);
}
async function fail(more = {}): Promise<void> {
  await add(throws(new Error('down')), 4_000, more);
  await act(crons.run('mail', 'a1'));
}
async function replaceAndFail(): Promise<void> {
  await add(throws(new Error('down')));
  work = () => crons.schedule('mail', { name: 'a1', delay: '1d' }).then(throws(new Error('down')));
  await act(crons.run('mail', 'a1'));
}
const fill = () => add(hang, 2_000, { name: 'b' });

const SITUATIONS = {
  'not due': () => add(hang, 2_000, { delay: '1d' }),
  running: () => add(hang),
  'behind a run': () => fill().then(() => add(hang)),
  'long behind a run': () => fill().then(() => add(hang, LONG_MS)),
  'in its backoff': () => add(throws(new Error('down')), LONG_MS),
  'postponed by its method': () => add(throws(new PostponeError('1h')), LONG_MS),
  'postponed, then refused by its lock': async () => {
    await add(throws(new PostponeError('10s')));
    await act(node.app.get(ClusterLocks).acquire('mail'), LONG_MS + 10_000);
  },
  'its key rests': async () => {
    await act(node.app.get(ClusterRateLimiter).pause('a', 3_600_000));
    const others = Array.from({ length: 20 }, (_, at) => ({ name: `a2-${at}`, delay: 1_000 }));
    await act(crons.scheduleMany('mail', others), 0);
    await add(hang, 55_000);
  },
  'failed for good': () => fail(),
  'failed, and run() waits': () =>
    fail()
      .then(fill)
      .then(() => act(crons.run('mail', 'a1'))),
  'failed, and replaced': () => fail().then(() => add(hang, 2_000, { delay: '1d' })),
  'replaced by a run that fails': replaceAndFail,
  'the same, in a pause of its handler': () => replaceAndFail().then(() => act(crons.pauseHandler('mail'))),
  'recurring, last tick failed': () => fail({ delay: undefined, every: '1d', startAt: time.now + 1_000 }),
  paused: () => add(hang, 0, { delay: 5_000 }).then(() => act(crons.pause('mail', 'a1'), LONG_MS)),
  'its handler is paused': () => act(crons.pauseHandler('mail')).then(() => add(hang, LONG_MS)),
  'failed, and its handler is paused': () => fail().then(() => act(crons.pauseHandler('mail'))),
  'no node has its handler': () => act(crons.schedule('typo', { name: 'a1', delay: 0 })),
};

/** `state` is that of `getSchedule()`, the lists and REST, which the dashboard prints. `alerts` are those whose metric is raised, like their warnings. */
// prettier-ignore
const TABLE: [keyof typeof SITUATIONS, state: string, problem: string | null, failures: number, alerts: string][] = [
  ['not due',                             'scheduled', null,      0, ''],
  ['running',                             'running',   null,      0, ''],
  ['behind a run',                        'scheduled', null,      0, ''],
  ['long behind a run',                   'scheduled', 'delayed', 0, 'delayed'],
  ['in its backoff',                      'retrying',  null,      1, ''],
  ['postponed by its method',             'retrying',  null,      0, ''],
  ['postponed, then refused by its lock', 'running',   null,      0, 'delayed'],
  ['its key rests',                       'retrying',  null,      0, ''],
  ['failed for good',                     'failed',    'failing', 2, 'failing'],
  ['failed, and run() waits',             'scheduled', 'failing', 2, 'failing'],
  ['failed, and replaced',                'scheduled', null,      0, ''],
  ['replaced by a run that fails',        'scheduled', 'failing', 1, 'failing'],
  ['the same, in a pause of its handler', 'paused',    'failing', 1, 'failing'],
  ['recurring, last tick failed',         'failed',    'failing', 2, 'failing'],
  ['paused',                              'paused',    null,      0, ''],
  ['its handler is paused',               'paused',    null,      0, ''],
  ['failed, and its handler is paused',   'failed',    'failing', 2, 'failing'],
  ['no node has its handler',             'blocked',   'blocked', 0, 'blocked'],
];

async function readAlerts(): Promise<string> {
  const text = await time.finish(registry.metrics());
  const valueOf = (name: string) =>
    Number(new RegExp(`^cluster_cron_${name}\\{.*\\} (\\S+)$`, 'm').exec(text)?.[1]);
  const isBlocked = /^cluster_cron_blocked\{.*\} 1$/m.test(text);
  return [
    isBlocked && 'blocked',
    valueOf('waiting_seconds') > 300 && 'delayed',
    valueOf('failing') > 0 && 'failing',
  ]
    .filter(Boolean)
    .join();
}

afterEach(() => node.close());

describe.each(['the index', 'a mesh'])('with %s', (setup) => {
  it.each(TABLE)('a schedule that is %j says %s', async (situation, state, problem, failures, alerts) => {
    registry = new Registry();
    const engine = new MemoryEngine({ runtime: time.runtime });
    [node] = (await time.finish(
      startNodes(1, 'express', {
        cluster: setup === 'the index' ? { engine, schedules: 'indexed' } : {},
        imports: [{ module: Mail, providers: [Mail] }, ClusterMetricsModule.forRoot({ registry })],
      }),
    )) as [ManagedNode];
    crons = node.app.get(ClusterCrons);
    await time.advance(3_000);
    await SITUATIONS[situation]();
    // The counts of the index lag.
    await time.advance(15_000);

    const handler = state === 'blocked' ? 'typo' : 'mail';
    const status = await time.finish(crons.getSchedule(handler, 'a1'));
    const [listed] = await time.finish(crons.listSchedules({ handler }));
    const failing = await time.finish(crons.listSchedules({ failing: true }));
    const api = new DocumentedApi(node.origin, node.document);
    const { text } = await answered(api.call('GET', `/cluster/schedules?handler=${handler}&state=${state}`));
    const { schedules, handlers } = JSON.parse(text) as SchedulesResponse;
    const own = handlers.find(({ name }) => name === handler);
    const warnings = node.cluster.warnings.map(({ code }) =>
      /^CLUSTER_JOB_(.*)/.exec(code)?.[1]?.toLowerCase(),
    );
    expect({
      states: [status?.state, listed?.state, schedules[0]?.name === `${handler}/a1` && schedules[0].state],
      problem: status?.problem,
      failures: status?.failures,
      failing: [failing.length, own?.failing],
      isBlocked: own?.isBlocked,
      alerts: [await readAlerts(), warnings.filter(Boolean).join()],
      isOwnWait: schedules[0]?.running?.postponedTo === schedules[0]?.next,
    }).toEqual({
      states: [state, state, state],
      problem,
      failures,
      failing: Array(2).fill(Number(problem === 'failing')),
      isBlocked: alerts === 'blocked',
      alerts: [alerts, alerts],
      isOwnWait: situation === 'postponed by its method',
    });
  });
});
