/** Scheduled jobs over REST, under both adapters. Each response is validated against the OpenAPI document. */
import { ClusterCron, ClusterCrons } from '@nest-cluster/core';
import { DocumentedApi } from '../../support/documented-api.js';
import { ADAPTERS, startNodes, type ManagedNode } from '../../support/management-app.js';
import { until } from '../../support/virtual-nodes.js';

class Reports {
  @ClusterCron('0 0 1 1 *', { name: 'report/year' })
  send(): void {
    throw new Error('the printer is on fire');
  }
}

describe.each(ADAPTERS)('scheduled jobs on %s', (adapter) => {
  let nodes: readonly ManagedNode[];
  let calls: readonly DocumentedApi[];

  beforeAll(async () => {
    nodes = await startNodes(2, adapter, {
      imports: [{ module: Reports, providers: [Reports] }],
      management: { readOnlyToken: 'reader' },
    });
    calls = nodes.map(({ origin, document }) => new DocumentedApi(origin, document));
  });
  afterAll(() => Promise.all(nodes.map((node) => node.close())));

  const shown = async () => {
    const answers = await Promise.all(calls.map((api) => api.call('GET', '/cluster/crons')));
    return answers.map(({ text }) => (JSON.parse(text) as Record<string, unknown>[])[0]);
  };
  const act = async (action: string) => {
    const answer = await calls[0]?.call('POST', `/cluster/crons/report%2Fyear/${action}`);
    expect(answer).toMatchObject({ status: 202, body: { job: 'report/year', accepted: action } });
  };

  it('run, and all nodes show the result', async () => {
    await act('run');
    const last = { result: 'failed', error: 'the printer is on fire' };
    const jobs = await until('both nodes show it', async () => {
      const found = await shown();
      return found.every((job) => job?.['last'] !== null) ? found : undefined;
    });
    for (const job of jobs) expect(job).toMatchObject({ name: 'report/year', running: null, last });
  });

  it('have the stack of their last error, except for the read-only token', async () => {
    await act('run');
    await until('the stack names the method', async () =>
      JSON.stringify((await shown())[0]).includes('Reports.send'),
    );
    const answer = await calls[0]?.call('GET', '/cluster/crons', {
      headers: { 'x-cluster-token': 'reader' },
    });
    expect(answer?.text).toContain('the printer is on fire');
    expect(answer?.text).not.toContain('stack');
  });

  it.each([
    ['true', 200],
    ['null', 400],
  ])('answer ?all=%s with %d', async (all, status) => {
    expect(await calls[0]?.call('GET', `/cluster/crons?all=${all}`)).toMatchObject({ status });
  });

  it('are paused and resumed', async () => {
    await act('pause');
    await until('both nodes show it', async () => (await shown()).every((job) => job?.['paused'] === true));
    expect((await shown())[0]).toMatchObject({ next: null });
    await act('resume');
    await until('both nodes show it', async () => (await shown()).every((job) => job?.['paused'] === false));
  });

  it('that were made at run time come in pages, and can be cancelled', async () => {
    const crons = (nodes[0] as ManagedNode).app.get(ClusterCrons);
    const made = Promise.all(
      ['a', 'b/c'].map((name) => crons.schedule('seat', { name, cron: '@yearly', data: { n: 1n } })),
    );
    await until('it has them', async () => (await crons.listSchedules()).length === 2);
    const call = (method: 'GET' | 'POST', path: string) =>
      (calls[0] as DocumentedApi).call(method, `/cluster/${path}`);
    const first = JSON.parse((await call('GET', 'schedules?limit=1')).text) as { cursor: string };
    expect(first).toMatchObject({
      handlers: [{ schedules: 2 }],
      schedules: [{ name: 'seat/a', state: 'blocked', data: '{ n: 1n }' }],
    });
    expect((await call('GET', `schedules?cursor=${first.cursor}`)).body).toMatchObject({
      schedules: [{ name: 'seat/b/c' }],
      cursor: null,
    });
    for (const status of [202, 404])
      expect(await call('POST', 'schedules/seat%2Fb%2Fc/cancel')).toMatchObject({ status });
    expect(await call('POST', 'schedules/seat/run')).toMatchObject({ status: 404 });
    expect(await call('POST', 'crons/report%2Fyear/cancel')).toMatchObject({ status: 400 });
    await made;
  });

  it('are unknown under other names, and take no other action', async () => {
    expect(await calls[0]?.call('POST', '/cluster/crons/other/run')).toMatchObject({ status: 404 });
    const { status } = (await calls[0]?.call('POST', '/cluster/crons/report%2Fyear/stop')) ?? {};
    expect(status).toBe(404);
  });
});
