/** Work that is written for a leader behaves the same on a deputy (L23, L24). */
import { AsyncResource } from 'node:async_hooks';
import { Inject, Injectable, type Provider } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import {
  Cluster,
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterTick,
  LeaderOnly,
  OnEveryNode,
  OnLeadershipAcquired,
  OnLeadershipLost,
  OnStoreWritten,
  StoreWrittenEvent,
} from '@nest-cluster/core';
import { RUNTIME, type Runtime, unwrapLeadership } from '@nest-cluster/core/internal';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { followRealTime, followVirtualTime } from '../../support/global-timers.js';
import { checkRule, replaceMethod } from '../store/rules.fixture.js';

const APIS = ['api@a1', 'api@a2', 'api@a3'];
const WORKERS = ['worker@w1', 'worker@w2'];

let cluster: ClusterTestingModule;
let seen: string[] = [];
let isBroken = false;
/** The nodes whose consumer is on. */
const consuming = new Set<string>();
afterEach(() => cluster.close().finally(followRealTime));

@Injectable()
class Work {
  constructor(
    protected readonly self: Cluster,
    protected readonly leadership: ClusterLeadership,
    @Inject(RUNTIME) protected readonly runtime: Runtime,
  ) {}

  protected get name(): string {
    return this.self.self.name;
  }

  /** Like `setTimeout()`, it keeps the context of its caller. */
  protected later(ms: number, act: () => unknown): void {
    this.runtime.background(ms, AsyncResource.bind(act));
  }
}

@Injectable()
class Sessions extends Work {
  @OnLeadershipAcquired()
  async sweep(): Promise<void> {
    while (!isBroken && this.leadership.isLeader())
      await new Promise<void>((resolve) => this.runtime.after(1_000, resolve));
    if (isBroken) throw new Error('no route to the cache');
  }
}

@Injectable()
class Tokens {
  @LeaderOnly()
  rotate(): void {}
}

async function start(worker: Provider[], api: Provider[] = [Tokens]): Promise<void> {
  [seen, isBroken] = [[], false];
  consuming.clear();
  cluster = await ClusterTestingModule.start({
    now: '2030-06-01T02:00:00Z',
    seed: 1,
    backend: 'engine',
    nodes: [...APIS, ...WORKERS],
    module: (node, name) => ({
      imports: [node, EventEmitterModule.forRoot(), ScheduleModule.forRoot()],
      providers: APIS.includes(name) ? api : worker,
    }),
  });
  await letLead(cluster.node('api@a1'));
  await cluster.advance(40_000);
}

async function letLead(heir: TestNode): Promise<void> {
  for (const node of cluster.nodes)
    if (node.isRunning) unwrapLeadership(node.leadership).deferToOthers(node !== heir, 'heir');
  while (cluster.leader !== heir) {
    cluster.leader?.leadership.stepDown();
    await cluster.advance(3_000);
  }
}

describe('a handler of the end of a term', () => {
  @Injectable()
  class Opener extends Work {
    @OnLeadershipAcquired()
    subscribe(): void {
      consuming.add(this.name);
    }
  }
  @Injectable()
  class Closer extends Work {
    @OnLeadershipLost()
    unsubscribe(): void {
      consuming.delete(this.name);
    }
  }

  it('ends the work of a deputy from another class', async () => {
    await start([Opener, Closer]);
    expect(consuming.size).toBe(1);
    const other = WORKERS.find((name) => !consuming.has(name)) ?? '';
    await letLead(cluster.node(other));
    expect([...consuming]).toEqual([other]);
  });

  it('runs once for a class whose first handler the leader has too', async () => {
    const createFeeds = (isWorker: boolean): Provider => {
      @Injectable()
      class Feeds extends Work {
        @OnLeadershipAcquired()
        announce(): void {}

        @(isWorker ? OnLeadershipAcquired() : () => undefined)
        subscribe(): void {
          consuming.add(this.name);
        }

        @(isWorker ? OnLeadershipAcquired() : () => undefined)
        poll(): void {}

        @OnLeadershipLost()
        unsubscribe(): void {
          if (isWorker) seen.push(this.name);
          consuming.delete(this.name);
        }
      }
      return Feeds;
    };
    await start([createFeeds(true)], [createFeeds(false), Tokens]);
    const deputies = [...consuming];
    const other = WORKERS.find((name) => !consuming.has(name)) ?? '';
    seen = [];
    await letLead(cluster.node(other));
    expect([[...consuming], seen]).toEqual([[other], deputies]);
  });

  it('has ended before the next deputy begins any handler of its class', async () => {
    @Injectable()
    class Feeds extends Work {
      @OnLeadershipAcquired()
      announce(): void {}

      @OnLeadershipAcquired()
      subscribe(): void {
        consuming.add(this.name);
        seen.push(`${consuming.size} at once`);
      }

      @OnLeadershipLost()
      async unsubscribe(): Promise<void> {
        await new Promise<void>((resolve) => this.runtime.after(3_000, resolve));
        consuming.delete(this.name);
      }
    }
    await start([Feeds]);
    const [deputy = ''] = consuming;
    seen = [];
    await cluster.node(deputy).stop();
    await cluster.advance(5_000);
    expect(seen).toEqual(['1 at once']);
  });
});

describe('a timer that the work of a deputy has started', () => {
  it('sees the term of the deputy', async () => {
    @Injectable()
    class Poller extends Work {
      @OnLeadershipAcquired()
      begin(): void {
        const { leadership } = this;
        this.later(500, () =>
          seen.push(`${leadership.isLeader()} ${leadership.token} ${leadership.signal.aborted}`),
        );
      }
    }
    await start([Poller]);
    expect(seen.at(-1)).toBe(`true ${cluster.leader?.leadership.token} false`);
  });

  it.each(['the leader', 'the deputy'])('goes on when its node is %s of a later term', async (role) => {
    @Injectable()
    class Batches extends Work {
      private isStarted = false;

      @OnLeadershipAcquired()
      begin(): void {
        if (this.leadership.leader?.name !== this.name) this.schedule();
      }

      @LeaderOnly()
      schedule(): void {
        if (!this.isStarted) this.repeat();
        this.isStarted = true;
      }

      @LeaderOnly({ otherwise: 'skip' })
      flush(): void {
        seen.push(`${this.name} ${this.leadership.isLeader()} ${this.leadership.token}`);
      }

      private repeat(): void {
        this.later(1_000, () => {
          this.flush();
          this.repeat();
        });
      }
    }
    await start([Batches]);
    const deputy = cluster.node(seen.at(-1)?.split(' ')[0] ?? '');
    for (const name of WORKERS) if (name !== deputy.name) await cluster.node(name).stop();
    await letLead(role === 'the leader' ? deputy : cluster.node('api@a2'));
    seen = [];
    await cluster.advance(1_000);
    expect(seen).toEqual([`${deputy.name} true ${cluster.leader?.leadership.token}`]);
  });
});

it('a leader whose handler keeps failing waits for the run of a job on its deputy', async () => {
  @Injectable()
  class Reports extends Work {
    @ClusterCron('1 2 * * *', { name: 'report' })
    @LeaderOnly()
    async render({ signal }: ClusterTick): Promise<void> {
      await new Promise<void>((resolve) => {
        this.runtime.after(150_000, resolve);
        signal.addEventListener('abort', () => resolve());
      });
      seen.push(signal.aborted ? 'aborted' : 'done');
    }
  }
  await start([Reports], [Sessions]);
  isBroken = true;
  await cluster.eventually('the run has ended', () => seen.length > 0, 200_000);
  expect(seen).toEqual(['done']);
  await cluster.eventually('the lead has moved', () => APIS.indexOf(cluster.leader?.name ?? '') > 0, 40_000);
});

it('a leader whose handler keeps failing does not break off a run of which its deputy has not told it yet', async () => {
  @Injectable()
  class Reports extends Work {
    @ClusterCron('0 0 1 1 *', { name: 'report' })
    @LeaderOnly()
    async render({ signal }: ClusterTick): Promise<void> {
      seen.push('begun');
      await new Promise<void>((resolve) => {
        this.runtime.after(20_000, resolve);
        signal.addEventListener('abort', () => resolve());
      });
      seen.push(signal.aborted ? 'aborted' : 'done');
    }
  }
  await start([Reports], [Sessions]);
  // The run begins after the leader has decided to move, and before the next report.
  await replaceMethod('Heirs', 'announce', async (announce, args) => {
    if (seen.length === 0 && (args[0] as unknown[]).length > 0) {
      await cluster.node('worker@w1').get(ClusterCrons).run('report');
      while (seen.length === 0)
        await new Promise<void>((resolve) => cluster.node('api@a1').get<Runtime>(RUNTIME).after(1, resolve));
    }
    return announce(...args);
  })();
  isBroken = true;
  await cluster.eventually('the run has ended', () => seen.length > 1, 200_000);
  expect(seen).toEqual(['begun', 'done']);
  await cluster.eventually('the lead has moved', () => cluster.leader?.name !== 'api@a1', 40_000);
});

checkRule(
  'a leader that yields to a node with more methods does not break off a run of which its deputy has not told it yet',
  async () => {
    @Injectable()
    class Reports extends Work {
      @ClusterCron('0 0 1 1 *', { name: 'report' })
      @LeaderOnly()
      async render({ signal }: ClusterTick): Promise<void> {
        seen.push('begun');
        await new Promise<void>((resolve) => {
          this.runtime.after(20_000, resolve);
          signal.addEventListener('abort', () => resolve());
        });
        seen.push(signal.aborted ? 'aborted' : 'done');
      }
    }
    const api: Provider[] = [Tokens];
    await start([Reports], api);
    await replaceMethod('Appointments', 'resignBetweenRuns', async (resign, args) => {
      if (seen.length === 0) await cluster.node('worker@w1').get(ClusterCrons).run('report');
      while (seen.length === 0)
        await new Promise<void>((resolve) => cluster.node('api@a1').get<Runtime>(RUNTIME).after(1, resolve));
      return resign(...args);
    })();
    api.push(Reports);
    await cluster.node('api@a3').stop();
    await cluster.node('api@a3').start();
    await cluster.eventually('the run has ended', () => seen.length > 1, 100_000);
    expect(seen.slice(0, 2)).toEqual(['begun', 'done']);
    await cluster.eventually('the lead has moved', () => cluster.leader?.name === 'api@a3', 40_000);
  },
  {
    'the leader dismisses no deputy': replaceMethod(
      'Appointments',
      'dismissDeputies',
      async (_, [stepDown]) => (stepDown as () => unknown)(),
    ),
  },
);

it('the method of a deputy calls a leader-only method that the leader has too, and nothing else on its node can', async () => {
  @Injectable()
  class Ledger extends Work {
    @LeaderOnly()
    book(): string {
      return `${this.name} ${this.leadership.token}`;
    }

    @LeaderOnly({ forward: true })
    async count(): Promise<string> {
      return this.name;
    }
  }
  @Injectable()
  class Invoices {
    constructor(private readonly ledger: Ledger) {}

    @LeaderOnly({ forward: true })
    async issue(): Promise<string[]> {
      return [this.ledger.book(), await this.ledger.count()];
    }
  }
  await start([Ledger, Invoices], [Ledger, Tokens]);
  expect(await cluster.finish(cluster.node('worker@w1').get(Invoices).issue())).toEqual([
    expect.stringMatching(`^worker@w. ${cluster.leader?.leadership.token}$`),
    'api@a1',
  ]);
  for (const name of WORKERS) expect(() => cluster.node(name).get(Ledger).book()).toThrow(/api@a1 leads/);
});

it('an event that the work of a deputy emits for all nodes runs a leader-only listener once', async () => {
  @Injectable()
  class Mails extends Work {
    @OnEvent('invoiced')
    @OnEveryNode()
    @LeaderOnly({ otherwise: 'skip' })
    mail(): void {
      seen.push(`mail ${this.name}`);
    }

    @OnEvent('invoiced')
    @LeaderOnly({ otherwise: 'skip' })
    @OnEveryNode()
    print(): void {
      seen.push(`print ${this.name}`);
    }

    @OnEvent('invoiced')
    @OnEveryNode()
    refresh(): void {
      this.archive();
    }

    @LeaderOnly({ otherwise: 'skip' })
    archive(): void {
      seen.push(`archive ${this.name}`);
    }

    @OnEvent('invoiced')
    @LeaderOnly({ otherwise: 'skip' })
    count(): void {
      seen.push(`count ${this.name.split('@')[0]}`);
    }
  }
  @Injectable()
  class Invoices {
    constructor(
      private readonly emitter: EventEmitter2,
      private readonly mails: Mails,
    ) {}

    @OnEvent('invoiced')
    @OnEveryNode()
    @LeaderOnly({ otherwise: 'skip' })
    book(): void {
      this.mails.count();
    }

    @LeaderOnly({ forward: true })
    async issue(): Promise<void> {
      await this.emitter.emitAsync('invoiced');
    }
  }
  await start([Mails, Invoices], [Mails, Tokens]);
  await cluster.finish(cluster.node('worker@w1').get(Invoices).issue());
  await cluster.advance(1_000);
  expect(seen.toSorted()).toEqual([
    'archive api@a1',
    'count worker',
    'count worker',
    'mail api@a1',
    'print api@a1',
  ]);
});

it('a tick of all nodes runs a method of the leader once, although the work of a deputy has restarted that timer', async () => {
  @Injectable()
  class Ledger extends Work {
    @LeaderOnly({ otherwise: 'skip' })
    book(): void {
      seen.push(this.name);
    }
  }

  const timers: Provider = {
    provide: 'timers',
    inject: [RUNTIME],
    useFactory: (runtime: Runtime) => followVirtualTime(runtime),
  };
  @Injectable()
  class Clock {
    constructor(private readonly ledger: Ledger) {}

    @Cron('*/10 * * * * *', { name: 'clock' })
    tick(): void {
      this.ledger.book();
    }
  }
  @Injectable()
  class Winder {
    constructor(private readonly registry: SchedulerRegistry) {}

    @OnLeadershipAcquired()
    async wind(): Promise<void> {
      await this.registry.getCronJob('clock').stop();
      this.registry.getCronJob('clock').start();
    }
  }
  await start([timers, Ledger, Clock, Winder], [timers, Ledger, Clock, Tokens]);
  seen = [];
  await cluster.advance(10_000);
  expect(seen).toEqual(['api@a1']);
});

it('a listener whose class is renamed in a deploy gets none of the events that the last deputy has handled', async () => {
  @Injectable()
  class Orders {
    @OnStoreWritten('order:*')
    @LeaderOnly()
    book({ key }: StoreWrittenEvent): void {
      seen.push(key);
    }
  }
  @Injectable()
  class Bookings extends Orders {}
  const providers: Provider[] = [Orders];
  await start(providers);
  providers[0] = Bookings;
  const written: string[] = [];
  const write = async (): Promise<void> => {
    written.push(`order:${written.length}`);
    await cluster.finish(cluster.node('api@a1').store.set(written.at(-1) ?? '', 1));
    await cluster.advance(3_000);
  };
  for (const name of WORKERS) {
    await cluster.node(name).stop();
    await write();
    await cluster.node(name).start();
    await letLead(cluster.node('api@a1'));
    await write();
  }
  await cluster.advance(40_000);
  expect(seen).toEqual(written);
});

it('a forwarded call finds the deputy after a restart of its node, and after a change of the leader', async () => {
  @Injectable()
  class Invoices {
    @LeaderOnly({ forward: true })
    async issue(): Promise<void> {
      seen.push('issued');
    }
  }
  await start([Invoices]);
  const callAll = (): Promise<unknown> =>
    cluster.finish(
      Promise.all(
        WORKERS.map((name) => cluster.node(name)).flatMap((node) =>
          node.isRunning ? node.get(Invoices).issue() : [],
        ),
      ),
    );
  for (const name of WORKERS) {
    await cluster.node(name).stop();
    await callAll();
    await cluster.node(name).start();
    await callAll();
  }
  for (const name of ['api@a2', 'worker@w1', 'api@a1']) {
    for (const node of cluster.nodes)
      unwrapLeadership(node.leadership).deferToOthers(node.name !== name, 'heir');
    cluster.leader?.leadership.stepDown();
    await cluster.advance(5);
    await callAll();
    await cluster.advance(3_000);
  }
  expect(seen).toHaveLength(12);
});
