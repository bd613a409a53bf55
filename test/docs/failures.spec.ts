/** The guides walk through their examples on three replicas, and quote what the reader sees in a failure. */
import { once } from 'node:events';
import type { ModuleMetadata, Provider } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { TerminusModule } from '@nestjs/terminus';
import { ClusterCrons } from '@nest-cluster/core';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { Invoices } from './crons-example.js';
import { Alerts } from './events-example.js';
import { HealthController } from './health-example.js';
import { Billing } from './leadership-example.js';
import { readPages } from './pages.js';
import { Charges } from './printed/charges.js';
import { Nightly } from './printed/nightly-cron.js';
import { Accounts } from './printed/readme-owners.js';
import { Thumbnails } from './printed/thumbnails.js';
import { Reservations } from './schedules-example.js';
import { Files, Inventory, Ledger, Mailer, Messenger, Pager } from './services.js';

const NODES = ['a', 'b', 'c'];
const MINUTE = 60_000;
let cluster: ClusterTestingModule;
let lines: string[];
/** A call that awaits it is still under way when its node is cut off. */
let stalled: PromiseWithResolvers<void>;

afterEach(async () => {
  stalled.resolve();
  cluster.heal();
  await cluster.close();
  jest.restoreAllMocks();
});

async function start(
  provide: (node: string) => Provider[],
  { imports = [], backend = 'mesh' }: Pick<ModuleMetadata, 'imports'> & { backend?: 'mesh' | 'engine' } = {},
): Promise<void> {
  [lines, stalled] = [[], Promise.withResolvers()];
  const log = (line: unknown): void => void lines.push(String(line));
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    now: '2030-06-01T02:59:50Z',
    nodes: NODES,
    backend,
    logger: { log, warn: log, error: log },
    module: (clusterModule, node) => ({ imports: [clusterModule, ...imports], providers: provide(node) }),
  });
}

function cutOff(name = cluster.leader?.name ?? ''): string {
  cluster.split(
    [name],
    NODES.filter((other) => other !== name),
  );
  return name;
}

function expectQuote(page: string, quote: string): void {
  expect(readPages(`guides/${page}`).replace(/\s+/g, ' ')).toContain(`\`${quote}\``);
}

/** The page calls the node of the failure `a`. */
async function awaitQuotedLine(page: string, quote: string, node = 'a'): Promise<void> {
  expectQuote(page, quote);
  const text = quote.replace(/\bon a\b/, `on ${node}`);
  await cluster.eventually(`a node logs "${text}"`, () => lines.some((line) => line.includes(text)));
}

it('events: each side of a cut mesh reports the other, and hears of its return', async () => {
  const alerts: string[] = [];
  await start((node) => [
    Alerts,
    { provide: Pager, useValue: { alert: (text: string) => alerts.push(`${node}: ${text}`) } },
  ]);
  cutOff('c');
  await cluster.eventually('all have sent their alerts', () => alerts.length === 4);
  expectQuote('events', 'c failed: 2 nodes are up');
  expect(alerts.toSorted()).toEqual([
    'a: c failed: 2 nodes are up',
    'b: c failed: 2 nodes are up',
    expect.stringMatching(/^c: a failed/),
    expect.stringMatching(/^c: b failed/),
  ]);
  lines.length = 0;
  cluster.heal();
  await cluster.eventually('c is back', () => lines.filter((line) => line === 'c is up').length === 2);
});

describe('health', () => {
  const startProbes = (backend: 'mesh' | 'engine'): Promise<void> =>
    start(() => [HealthController, ClusterHealthIndicator], { imports: [TerminusModule], backend });

  /** Returns the status of each route, or the message of its 503. */
  async function probe(node: TestNode): Promise<unknown[]> {
    const controller = node.get(HealthController);
    type Refusal = { response: { details: { cluster: { message: string } } } };
    const answers = [controller.check(), controller.ready(), controller.live()].map((answer) =>
      answer.then(
        ({ status }) => status,
        ({ response }: Refusal) => response.details.cluster.message,
      ),
    );
    return cluster.finish(Promise.all(answers));
  }

  it('a node that is cut off from a mesh is live, but not ready', async () => {
    await startProbes('mesh');
    cutOff('c');
    await cluster.advance(10_000);
    const message = 'no quorum: 1 of 3 nodes are up';
    expectQuote('health', message);
    expect(await probe(cluster.node('c'))).toEqual([message, message, 'ok']);
    expect(await probe(cluster.node('a'))).toEqual(['degraded', 'ok', 'ok']);
  });

  it('a node that has lost its engine stays ready, but is not healthy', async () => {
    await startProbes('engine');
    cutOff('c');
    await cluster.advance(10_000);
    expectQuote('health', 'there is no leader');
    expect(await probe(cluster.node('c'))).toEqual(['there is no leader', 'ok', 'ok']);
  });
});

it('leadership: a follower names the leader, and takes over with a greater token', async () => {
  const charge = jest.fn();
  await start(() => [Billing, { provide: Ledger, useValue: { charge } }]);
  const old = cluster.leader!;
  const { signal, token } = old.leadership;
  const refusal = 'Billing.charge() runs on the leader only;';
  expectQuote('leadership', `${refusal} a leads`);
  const follower = cluster.nodes.find((node) => node !== old)!;
  await expect(follower.get(Billing).charge('1')).rejects.toThrow(`${refusal} ${old.name} leads`);
  cutOff();
  await awaitQuotedLine('leadership', 'this node no longer leads the cluster');
  expect(signal.aborted).toBe(true);
  await cluster.eventually('another node leads', () => cluster.leader && cluster.leader !== old);
  await cluster.leader?.get(Billing).charge('2');
  expect(charge.mock.calls[0][1]).toBeGreaterThan(token);
});

it('jobs: an interrupted run of @Cron() is logged, and not repeated', async () => {
  const send = jest.fn(() => stalled.promise);
  await start(() => [Nightly, { provide: Mailer, useValue: { send } }], {
    imports: [ScheduleModule.forRoot()],
  });
  await cluster.eventually('the run has begun', () => send.mock.calls.length > 0);
  await awaitQuotedLine('jobs', 'the job nightly was interrupted on a', cutOff());
  await cluster.advance(10_000);
  expect(send).toHaveBeenCalledTimes(1);
});

it('jobs: an interrupted run of @ClusterCron() is repeated with its keys, and the old run stops', async () => {
  const send = jest.fn().mockImplementationOnce(() => stalled.promise);
  await start(() => [Invoices, { provide: Mailer, useValue: { send } }, { provide: Pager, useValue: {} }]);
  await cluster.finish(cluster.node('a').get(ClusterCrons).run('invoices'));
  await cluster.eventually('the run has begun', () => send.mock.calls.length > 0);
  await awaitQuotedLine('jobs', 'the job invoices was interrupted on a; it runs again', cutOff());
  stalled.resolve();
  await cluster.advance(5_000);
  expect(send.mock.calls.map(([customer]) => customer)).toEqual(['ada', 'ada', 'bob']);
  expect(send.mock.calls[1]).toEqual(send.mock.calls[0]);
});

it('owners: an owner that is cut off disconnects before the next one connects', async () => {
  const steps: string[] = [];
  const stayConnected = async (_: string, signal: AbortSignal): Promise<void> => {
    steps.push('connect');
    await once(signal, 'abort');
    steps.push('close');
  };
  await start(() => [Accounts, { provide: Messenger, useValue: { stayConnected } }]);
  const { leadership } = cluster.node('a');
  await cluster.finish(leadership.openElection('account:7'));
  await awaitQuotedLine('owners', 'this node leads account:7');
  await cluster.advance(1_000);
  cutOff(leadership.peekElection('account:7')?.leader?.name);
  await awaitQuotedLine('owners', 'this node no longer leads account:7');
  await cluster.eventually('another node connects', () => steps.length === 3);
  expect(steps).toEqual(['connect', 'close', 'connect']);
});

it('schedules: another node repeats a run that was cut off, and a paid seat stays', async () => {
  const release = jest.fn().mockImplementationOnce(() => stalled.promise);
  await start(() => [Reservations, { provide: Inventory, useValue: { release } }]);
  for (const seat of ['12', '13']) await cluster.node('a').get(Reservations).hold(seat);
  await cluster.node('b').get(Reservations).paid('13');
  await cluster.skip(15 * MINUTE);
  await cluster.eventually('the run has begun', () => release.mock.calls.length > 0);
  cutOff();
  await awaitQuotedLine('schedules', 'was interrupted');
  await cluster.advance(1_000);
  expect(release.mock.calls).toEqual([['12'], ['12']]);
});

it('retries: the delays double, also when the replica of the last attempt is replaced', async () => {
  const [alert, attempts] = [jest.fn(), [] as number[]];
  jest.spyOn(globalThis, 'fetch').mockImplementation(async () => {
    attempts.push(cluster.now);
    return new Response(null, { status: attempts.length < 5 ? 503 : 200 });
  });
  await start(() => [Charges, { provide: Pager, useValue: { alert } }]);
  const crons = cluster.nodes.find(({ isLeader }) => !isLeader)!.get(ClusterCrons);
  await crons.schedule('charge', { name: '7', delay: 0, data: { order: '7' } });
  for (const [at, minutes] of [1, 2, 4, 8].entries()) {
    await cluster.eventually('the attempt has begun', () => attempts.length > at);
    await cluster.advance(1_000);
    expect(await crons.getSchedule('charge', '7')).toMatchObject({ state: 'retrying' });
    if (at === 1) await cluster.leader?.stop();
    await cluster.skip(minutes * MINUTE - 15_000);
  }
  await cluster.eventually('the last attempt has begun', () => attempts.length === 5);
  await cluster.advance(1_000);
  expect(attempts.map((at) => Math.round((at - attempts[0]!) / MINUTE))).toEqual([0, 1, 3, 7, 15]);
  expect(await crons.getSchedule('charge', '7')).toBeUndefined();
  expect(alert).not.toHaveBeenCalled();
});

it('scaling: each replica takes five schedules, and the others repeat those of a lost one', async () => {
  const begun: string[] = [];
  const resize = (node: string) => () => (begun.push(node), stalled.promise);
  await start((node) => [Thumbnails, { provide: Files, useValue: { resize: resize(node) } }]);
  const photos = Array.from({ length: 30 }, (_, at) => ({ name: `photo-${at}`, delay: 0 }));
  await cluster.finish(cluster.node('a').get(ClusterCrons).scheduleMany('thumbnail', photos));
  await cluster.advance(5_000);
  expect(begun.toSorted()).toEqual(NODES.flatMap((node) => Array<string>(5).fill(node)));
  cutOff('c');
  stalled.resolve();
  await awaitQuotedLine('scaling', 'was interrupted');
  await cluster.eventually(
    'the others have rendered all photos',
    () => begun.filter((node) => node !== 'c').length === 30,
  );
});
