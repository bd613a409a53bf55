import { Injectable, Logger, Module, type Type } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import type { ControlPlaneConfig } from '../../mesh/control-plane/config.js';
import { ClusterLeadership } from '../../leadership/cluster-leadership.js';
import { ClusterModule } from '../../module/cluster.module.js';
import { ClusterStore } from '../../store/cluster-store.js';
import { FakePlane } from '../../mesh/fakes.fixture.js';
import { OnNodeUp } from '../events/handler.decorators.js';
import { HooksReminder } from './hooks-reminder.js';
import { LeaderOnly } from '../../leadership/leader-only.decorator.js';
import { CREATE_CONTROL_PLANE } from '../tokens.js';
import { NODE_RUNTIME } from '../../support/runtime.js';
import { ClusterWarnings } from './warnings.js';

@Injectable()
class WithJob {
  @LeaderOnly()
  run(): void {}
}

@Injectable()
class WithHandler {
  @OnNodeUp()
  up(): void {}
}

@Injectable()
class WithLeadership {
  constructor(readonly leadership: ClusterLeadership) {}
}

@Injectable()
class WithStore {
  constructor(readonly store: ClusterStore) {}
}

describe('HooksReminder', () => {
  const warn = jest.fn();
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => {
    jest.useRealTimers();
    warn.mockReset();
  });

  it('warns once, with a remedy', () => {
    new HooksReminder(ClusterWarnings.to({ warn, log: warn }), NODE_RUNTIME, {
      listenerCount: () => 0,
    }).start();
    jest.advanceTimersByTime(60_000);
    expect(warn.mock.calls).toEqual([
      [expect.stringMatching(/shutdown hooks are off.*lease.*app\.enableShutdownHooks\(\)/)],
    ]);
  });

  it('does not warn if SIGTERM has a listener, even one added after the start', () => {
    let hooks = 0;
    new HooksReminder(ClusterWarnings.to({ warn, log: warn }), NODE_RUNTIME, {
      listenerCount: () => hooks,
    }).start();
    hooks = 1;
    jest.advanceTimersByTime(60_000);
    expect(warn).not.toHaveBeenCalled();
  });

  it('does not warn after the application was closed', () => {
    const reminder = new HooksReminder(ClusterWarnings.to({ warn, log: warn }), NODE_RUNTIME, {
      listenerCount: () => 0,
    });
    reminder.start();
    reminder.stop();
    jest.advanceTimersByTime(60_000);
    expect(warn).not.toHaveBeenCalled();
  });
});

describe('the warning about shutdown hooks', () => {
  beforeAll(() => Logger.overrideLogger(false));

  it.each<[string, Type, boolean]>([
    ['has a leader-only method', WithJob, true],
    ['has a handler of cluster events', WithHandler, true],
    ['injects ClusterLeadership', WithLeadership, true],
    ['only uses the store', WithStore, false],
  ])('checks an application that %s', async (_, provider, isReminded) => {
    const start = jest.spyOn(HooksReminder.prototype, 'start').mockImplementation(() => undefined);
    const strategy = { name: 'alone', discover: () => Promise.resolve([]) };
    @Module({ imports: [ClusterModule.forRoot(strategy, { name: 'me' })], providers: [provider] })
    class App {}
    const module = await Test.createTestingModule({ imports: [App] })
      .overrideProvider(CREATE_CONTROL_PLANE)
      .useValue((config: ControlPlaneConfig) => new FakePlane(config))
      .compile();
    const app = await module.init();
    const reminders = start.mock.calls.length;
    await app.close();
    start.mockRestore();
    expect(reminders).toBe(isReminded ? 1 : 0);
  });
});
