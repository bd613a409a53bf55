/** What an operator needs in an incident, from a node that took no part in it. Each response is validated against the document. */
import { ClusterCrons, OnClusterSchedule } from '@nest-cluster/core';
import type {
  ClusterResponse,
  HistoryResponse,
  LoadHistoryResponse,
  RunCountsResponse,
  RunsResponse,
} from '@nest-cluster/management/internal';
import { MemoryEngine } from '@nest-cluster/testing';
import { DocumentedApi } from '../../support/documented-api.js';
import { ManagedNode, MemoryDiscovery } from '../../support/management-app.js';
import { answered, time } from '../../support/virtual-nodes.js';

class Mails {
  @OnClusterSchedule('mail', { attempts: 1, concurrency: 100, keepRunsMs: '1d' })
  send(): void {
    throw new Error('the mail server is down');
  }
}

const engine = new MemoryEngine({ runtime: time.runtime });
const nodes: ManagedNode[] = [];
let api: ManagedNode;

async function start(name: string, isWorker = false): Promise<ManagedNode> {
  const node = await ManagedNode.start({
    name,
    size: 2,
    place: new MemoryDiscovery(),
    adapter: 'express',
    cluster: { engine },
    management: { allowHalt: isWorker },
    imports: isWorker ? [{ module: Mails, providers: [Mails] }] : [],
  });
  nodes.push(node);
  return node.settled();
}

async function read<Body>(path: string): Promise<Body> {
  const { text } = await answered(new DocumentedApi(api.origin, api.document).call('GET', `/cluster${path}`));
  return JSON.parse(text) as Body;
}

beforeAll(async () => {
  api = await start('api');
  await start('worker', true);
  const at = time.runtime.wall() + 5_000;
  const crons = api.app.get(ClusterCrons);
  const names = Array.from({ length: 90 }, (_, index) => String(index));
  await time.finish(Promise.all(names.map((name) => crons.schedule('mail', { name, at }))));
  await time.finish(
    crons.schedule('mail', {
      name: 'later',
      at: at + 86_400_000,
      data: { html: 'x'.repeat(8_000), to: 'ada' },
    }),
  );
  await time.advance(30_000);
});
afterAll(() => Promise.all(nodes.map((node) => node.close())));

it('has the failed runs of another node among its events, and counts those of a burst that it leaves out', async () => {
  const failed = (await read<HistoryResponse>('/history')).events.filter(({ type }) => type === 'cronFailed');
  expect(failed[0]).toMatchObject({ teller: 'worker', error: 'the mail server is down', isRepeated: false });
  expect([failed.length, failed.at(-1)?.['omitted']]).toEqual([50, 40]);
});

it('lists, counts and deletes the past runs of another node', async () => {
  const first = await read<RunsResponse>(
    '/runs?handler=mail&result=failed&since=2020-01-01T00:00:00+01:00&limit=60',
  );
  const second = await read<RunsResponse>(`/runs?cursor=${first.cursor}`);
  expect([new Set([...first.runs, ...second.runs].map(({ name }) => name)).size, second.cursor]).toEqual([
    90,
    null,
  ]);
  expect(first.runs[0]).toMatchObject({ node: 'worker', stack: expect.stringContaining('Mails.send') });
  const { body } = await answered(
    new DocumentedApi(api.origin, api.document).call('DELETE', '/cluster/runs?handler=mail&name=7'),
  );
  const { steps } = await read<RunCountsResponse>('/runs/counts?period=week');
  expect([body, steps.filter(({ failed }) => failed > 0)]).toMatchObject([
    { deleted: 1 },
    [{ failed: 89, done: 0 }],
  ]);
  for (const query of ['since=yesterday', 'result=ok', 'cursor=1', 'name='])
    expect(await read(`/runs?${query}`)).toMatchObject({ statusCode: 400 });
  expect(await read('/schedules?due=true')).toMatchObject({
    schedules: [],
    handlers: [{ concurrency: 100 }],
  });
});

it('has the runs and the failures in its load', async () => {
  const { points } = await read<LoadHistoryResponse>('/load/history');
  expect(points.filter(({ runs }) => runs > 0)).toMatchObject([{ runs: 90, failedRuns: 90 }]);
});

it('counts the schedules in each state, and finds one by the start of its name', async () => {
  expect(await read('/schedules/counts')).toMatchObject({ total: 91, states: { failed: 90, scheduled: 1 } });
  expect(await read('/schedules/counts?handler=other')).toMatchObject({ total: 0 });
  expect(await read('/schedules?prefix=mail/l')).toMatchObject({
    schedules: [{ name: 'mail/later' }],
    cursor: null,
  });
});

it('shows the fields of the data that follow a long text', async () => {
  expect(await read('/schedules?prefix=mail/later')).toMatchObject({
    schedules: [{ data: expect.stringMatching(/x'\.\.\. 7800 more characters, to: 'ada' }$/) }],
  });
});

it('pauses and resumes a handler, whose failed schedules stay failed', async () => {
  const post = async (path: string): Promise<number> =>
    (await answered(new DocumentedApi(api.origin, api.document).call('POST', `/cluster/handlers/${path}`)))
      .status;
  for (const action of ['pause', 'resume']) {
    expect(await post(`mail/${action}`)).toBe(202);
    await time.advance(1_000);
    expect(await read('/schedules?limit=1')).toMatchObject({ handlers: [{ isPaused: action === 'pause' }] });
    const waiting = action === 'pause' ? 'paused' : 'scheduled';
    expect(await read('/schedules/counts')).toMatchObject({ states: { failed: 90, [waiting]: 1 } });
  }
  expect([await post('letter/pause'), await post('mail/run')]).toEqual([404, 404]);
});

it('lists a failed schedule that is paused as failed only on request', async () => {
  const crons = api.app.get(ClusterCrons);
  await time.finish(crons.pause('mail', '89'));
  await time.advance(1_000);
  const path = '/schedules?prefix=mail/89&state=failed';
  expect(await read(path)).toMatchObject({ schedules: [] });
  expect(await read(`${path}&withPaused=true`)).toMatchObject({ schedules: [{ state: 'paused' }] });
  await time.finish(crons.resume('mail', '89'));
});

it('says which nodes may be halted', async () => {
  expect((await read<ClusterResponse>('')).nodes).toMatchObject([
    { name: 'api', view: { allowsHalt: false } },
    { name: 'worker', view: { allowsHalt: true } },
  ]);
});

it('marks a failed node as replaced once a new one runs', async () => {
  const worker = async (): Promise<unknown> => read('/nodes/worker');
  Object.assign(engine.connections[1] ?? {}, { isReachable: false });
  await time.eventually('the worker is down', () => api.cluster.node('worker')?.status === 'down');
  expect(await worker()).toMatchObject({ status: 'down', replaced: false });
  await start('successor');
  await time.eventually('the successor is up', () => api.cluster.node('successor')?.up);
  expect(await worker()).toMatchObject({ status: 'down', replaced: true });
});

it('takes no node for a successor that started before the failed one last answered', async () => {
  await start('first');
  const connection = engine.connections.at(-1) ?? {};
  await time.advance(100);
  await start('second');
  await time.eventually('the second is up', () => api.cluster.node('second')?.up);
  await time.advance(1_000);
  expect(await read('/nodes/first')).toMatchObject({ status: 'up' });
  Object.assign(connection, { isReachable: false });
  await time.eventually('the first is down', () => api.cluster.node('first')?.status === 'down');
  expect(await read('/nodes/first')).toMatchObject({ status: 'down', replaced: false });
});
