/** Applications that close while something waits, or during their start (N6). */
import { Logger, Module, type INestApplication, type Provider } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { ClusterError } from '@nest-cluster/protocol';
import type { ControlPlaneConfig } from '../mesh/control-plane/config.js';
import { Cluster } from '../membership/cluster.js';
import type { ClusterOptions } from '../options/cluster-options.js';
import { ClusterStore } from '../store/cluster-store.js';
import { ClusterModule } from './cluster.module.js';
import { FakeLeadership, FakePlane, turn } from '../mesh/fakes.fixture.js';
import { CREATE_CONTROL_PLANE } from '../node/tokens.js';
import { until } from '../support/until.fixture.js';

const HOUR_MS = 3_600_000;
const never = <Result>() => new Promise<Result>(() => undefined);
const stopped = { code: 'CLUSTER_STOPPED' };

interface Built {
  readonly app: INestApplication;
  readonly store: ClusterStore;
  readonly planes: FakePlane[];
}

/** One of three nodes without peers: it has no quorum and no store. */
async function application(
  options: ClusterOptions = {},
  providers: readonly Provider[] = [],
  prepare: (plane: FakePlane) => void = () => undefined,
): Promise<Built> {
  const strategy = { name: 'nowhere', discover: () => Promise.resolve([]) };
  @Module({
    imports: [ClusterModule.forRoot({ strategy, name: 'n1', size: 3, ...options })],
    providers: [...providers],
  })
  class App {}
  const planes: FakePlane[] = [];
  const module = await Test.createTestingModule({ imports: [App] })
    .overrideProvider(CREATE_CONTROL_PLANE)
    .useValue((config: ControlPlaneConfig) => {
      const plane = new FakePlane(config);
      prepare(plane);
      planes.push(plane);
      return plane;
    })
    .compile();
  const app = module.createNestApplication();
  return { app, store: app.get(ClusterStore), planes };
}

/** Resolves with the error codes of all calls that wait for the store. */
function waitFor(store: ClusterStore): Promise<readonly string[]> {
  const waits: readonly Promise<unknown>[] = [
    store.whenReady(),
    store.whenReady(HOUR_MS),
    store.get('key', { wait: true }),
    store.get('key', { wait: HOUR_MS }),
  ];
  return Promise.all(waits.map((wait) => wait.then(() => 'ready', codeOf)));
}

function codeOf(error: unknown): string {
  return error instanceof ClusterError ? error.code : String(error);
}

beforeEach(() => Logger.overrideLogger(false));

describe('N6: calls that wait for the store', () => {
  const ALL_STOPPED = Array<string>(4).fill('CLUSTER_STOPPED');

  it('reject as soon as the shutdown begins', async () => {
    let waiting: Promise<readonly string[]> | undefined;
    const drain = { beforeApplicationShutdown: () => waiting };
    const { app, store } = await application({}, [{ provide: 'drain', useValue: drain }]);
    await app.init();
    waiting = waitFor(store);
    await app.close();
    expect(await waiting).toEqual(ALL_STOPPED);
  });

  it('are reported when they block the start of the application, and only then', async () => {
    const warned = jest.spyOn(Logger.prototype, 'warn').mockReturnValue();
    jest.useFakeTimers({ doNotFake: ['setImmediate'] });
    try {
      const held = await application();
      const early = await application();
      const waiting = waitFor(early.store);
      await early.app.init();
      const starting = held.store.whenReady().then(() => held.app.init(), codeOf);
      await turn();
      jest.advanceTimersByTime(10_000);
      expect(warned.mock.calls).toEqual([[expect.stringContaining('Wait for it in onModuleInit')]]);
      await Promise.all([early.app.close(), held.app.close(), waiting]);
      expect(await starting).toBe('CLUSTER_STOPPED');
    } finally {
      jest.useRealTimers();
      warned.mockRestore();
    }
  });

  it('reject when the application closes without a start', async () => {
    const { app, store } = await application();
    const waiting = waitFor(store);
    await app.close();
    expect(await waiting).toEqual(ALL_STOPPED);
  });

  it('give onModuleInit the cause if the node cannot join for them (N17)', async () => {
    const hook = { onModuleInit: (): Promise<void> => store.whenReady() };
    const { app, store } = await application(
      {},
      [{ provide: 'hook', useValue: hook }],
      (plane) => (plane.failure = new Error('no port')),
    );
    await expect(app.init()).rejects.toThrow(/^no port$/);
    await app.close();
  });

  it('reject when the start fails', async () => {
    const { app, store } = await application({}, [], (plane) => (plane.failure = new Error('no port')));
    const waiting = waitFor(store);
    await expect(app.init()).rejects.toThrow('no port');
    expect(await waiting).toEqual(ALL_STOPPED);
    await app.close();
  });

  it('reject at once in a closed application', async () => {
    const { app, store } = await application();
    await app.init();
    await app.close();
    expect(await waitFor(store)).toEqual(ALL_STOPPED);
    await expect(store.get('key')).rejects.toMatchObject({ code: 'CLUSTER_STORE_NOT_READY' });
  });
});

describe('N6: a start that is interrupted by the shutdown', () => {
  it.each([true, HOUR_MS])('stops waiting for a quorum (waitForQuorum: %s)', async (waitForQuorum) => {
    const { app, planes } = await application({ waitForQuorum });
    const starting = app.init().then(() => 'started', codeOf);
    await until(() => app.get(Cluster).isStarted);
    await turn();
    await app.close();
    expect(await starting).toBe('CLUSTER_STOPPED');
    expect(planes[0]?.log).toEqual(['listen', 'start', 'leave', 'close']);
  });

  it('does not wait for a control plane that never listens', async () => {
    const { app, planes } = await application({}, [], (plane) => (plane.listen = never));
    const starting = app.init().then(() => 'started', codeOf);
    await until(() => planes.length > 0);
    await app.close();
    expect(await starting).toBe('CLUSTER_STOPPED');
    expect(planes[0]?.log).toEqual(['leave', 'close']);
  });

  it('does not wait for the leadership provider, and stops it again once it has started', async () => {
    const provider = new FakeLeadership();
    let started = () => {};
    provider.start = () => new Promise((resolve) => (started = resolve));
    const stops = jest.spyOn(provider, 'stop');
    const { app } = await application({ leadership: { provider } });
    const starting = app.init().then(() => 'started', codeOf);
    await until(() => app.get(Cluster).isStarted);
    await app.close();
    expect(await starting).toBe('CLUSTER_STOPPED');
    expect(stops).toHaveBeenCalledTimes(1);
    started();
    await turn();
    expect(stops).toHaveBeenCalledTimes(2);
  });

  it('does not start the node if another module was still starting', async () => {
    let initialized = () => {};
    const slow = { onModuleInit: () => new Promise<void>((resolve) => (initialized = resolve)) };
    const { app, planes } = await application({}, [{ provide: 'slow', useValue: slow }]);
    const starting = app.init().then(() => 'started', codeOf);
    await turn();
    await app.close();
    initialized();
    expect(await starting).toBe('CLUSTER_STOPPED');
    expect(planes).toEqual([]);
  });

  it('does not start the node if the application was closed before', async () => {
    const { app, planes } = await application();
    await app.close();
    await expect(app.init()).rejects.toMatchObject(stopped);
    await app.close();
    expect(planes).toEqual([]);
  });

  it('does not reject when a signal ends the process, because the rejection would crash it', async () => {
    const { app } = await application({ waitForQuorum: true });
    const settled = jest.fn();
    app.init().then(settled, settled);
    await until(() => app.get(Cluster).isStarted);
    const context: { close(signal: string): Promise<void> } = app;
    await context.close('SIGTERM');
    await turn();
    expect(settled).not.toHaveBeenCalled();
    expect(app.get(Cluster).isStarted).toBe(false);
  });
});

it('N2, N6: a node that left does not rejoin during the shutdown', async () => {
  let rejoin: () => Promise<void> = never;
  const late = { beforeApplicationShutdown: () => expect(rejoin()).rejects.toMatchObject(stopped) };
  const { app, planes } = await application({ size: 1 }, [{ provide: 'late', useValue: late }]);
  await app.init();
  const cluster = app.get(Cluster);
  await cluster.leave();
  rejoin = () => cluster.rejoin();
  await app.close();
  expect(planes[0]?.log).not.toContain('rejoin');
});
