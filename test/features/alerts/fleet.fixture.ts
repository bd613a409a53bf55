/** Replicas in virtual time that are scraped from their start. Like a pod, each new one has a name and an address of its own. */
import type { INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Registry } from 'prom-client';
import {
  Cluster,
  ClusterCron,
  ClusterCrons,
  ClusterModule,
  OnClusterSchedule,
  type ClusterOptions,
  type ClusterTick,
} from '@nest-cluster/core';
import { ISOLATED, MemoryNetwork } from '@nest-cluster/core/internal';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { MemoryEngine, VirtualTime, type MemoryConnection } from '@nest-cluster/testing';
import { SCRAPE_MS, Scrapes } from './prometheus.fixture.js';

interface Replica {
  readonly name: string;
  readonly host: string;
  readonly app: INestApplicationContext;
  readonly registry: Registry;
  readonly connections: readonly MemoryConnection[];
}

const PORT = 20_001;
const HOSTS = Array.from({ length: 100 }, (_, at) => `127.0.0.${at + 1}`);

export class Fleet {
  readonly time = new VirtualTime({ seed: 1, now: '2030-06-01T01:58:00Z' });
  readonly engine = new MemoryEngine({ runtime: this.time.runtime });
  scrapes = new Scrapes();
  replicas: Replica[] = [];
  /** What each job and handler does. */
  work: (tick: ClusterTick, node: string) => unknown = () => undefined;
  /** Whether the replicas that start from now on have the job `rates`. */
  hasRates = true;
  options: ClusterOptions = {};
  private readonly network = new MemoryNetwork(this.time.runtime);
  private started = 0;

  constructor(private readonly backend: 'a mesh' | 'an engine') {}

  get leader(): Replica {
    const leader = this.replicas.find(({ app }) => app.get(Cluster).self.leader);
    if (leader === undefined) throw new Error('no replica leads');
    return leader;
  }

  async begin(count: number): Promise<void> {
    await this.scale(count);
    await this.time.advance(30_000);
    this.scrapeRegularly();
    await this.pass(0.5);
  }

  pass(minutes: number): Promise<void> {
    return this.time.advance(minutes * 60_000);
  }

  /** No rule looks back so far, so the earlier scrapes are dropped. */
  async skipMonth(): Promise<void> {
    await this.time.skip(30 * 86_400_000);
    await this.pass(2);
    this.scrapes = new Scrapes();
  }

  call<Result>(act: (crons: ClusterCrons) => Promise<Result>): Promise<Result> {
    return this.time.finish(act(this.leader.app.get(ClusterCrons)));
  }

  async addCharges(count: number, delayOf = (_at: number) => 0): Promise<void> {
    const list = Array.from({ length: count }, (_, at) => ({ name: `order-${at}`, delay: delayOf(at) }));
    await this.call((crons) => crons.scheduleMany('charge', list));
  }

  /** Starts replicas, or stops the oldest ones, all at once. */
  async scale(count: number): Promise<void> {
    const missing = count - this.replicas.length;
    if (missing < 0) return this.stop(this.replicas.slice(0, -missing));
    await Promise.all(Array.from({ length: missing }, () => this.start()));
  }

  /** Replaces so many replicas at a time, with 15 s for each step. */
  async deploy(surge = 1): Promise<void> {
    const count = this.replicas.length;
    for (let left = count; left > 0; left -= surge)
      for (const wanted of [count + Math.min(surge, left), count]) {
        await this.scale(wanted);
        await this.pass(0.25);
      }
  }

  async start(name = `shop@pod-${this.started}`): Promise<void> {
    const host = HOSTS[this.started++] ?? '';
    const registry = new Registry();
    const connections: MemoryConnection[] = [];
    const options = {
      [ISOLATED]: true,
      cluster: 'shop',
      name,
      runtime: this.time.runtime,
      keepRunsMs: 86_400_000,
      ...this.connect(host, connections),
      ...this.options,
    };
    const beforeApplicationShutdown = async (): Promise<void> =>
      this.scrapes.addLastAnswer(name, await registry.metrics());
    const root = {
      module: class Shop {},
      imports: [ClusterModule.forRoot(options), ClusterMetricsModule.forRoot({ registry })],
      providers: [
        ...declareJobs((tick) => this.work(tick, name), this.hasRates),
        { provide: 'last scrape', useValue: { beforeApplicationShutdown } },
      ],
    };
    const app = await this.time.finish(
      NestFactory.createApplicationContext(root, { logger: false, abortOnError: false }),
    );
    this.replicas.push({ name, host, app, registry, connections });
  }

  async stop(replicas = this.replicas): Promise<void> {
    this.replicas = this.replicas.filter((replica) => !replicas.includes(replica));
    await this.time.finish(Promise.all(replicas.map(({ app }) => app.close())));
  }

  cutOff({ host, connections }: Replica): void {
    for (const connection of connections) connection.isReachable = false;
    for (const other of HOSTS) if (other !== host) this.network.cut(host, other);
  }

  crash(replicas: Replica[]): Promise<void> {
    for (const replica of replicas) this.cutOff(replica);
    return this.stop(replicas);
  }

  private connect(host: string, connections: MemoryConnection[]): ClusterOptions {
    const { engine, network } = this;
    const connect = (cluster: string): MemoryConnection => {
      const connection = engine.connect(cluster);
      connections.push(connection);
      return connection;
    };
    if (this.backend === 'an engine') return { schedules: 'indexed', engine: { name: engine.name, connect } };
    const discover = () =>
      Promise.resolve(HOSTS.map((each) => `${each}:${PORT}`).filter((address) => network.at(address)));
    return {
      thread: 'main',
      strategy: { name: 'test', discover },
      port: PORT,
      bind: host,
      transport: network.transport,
    };
  }

  private scrapeRegularly(): void {
    this.time.runtime.after(SCRAPE_MS, () => {
      const answers = this.replicas.map(
        async ({ name, registry }) => [name, await registry.metrics()] as const,
      );
      void Promise.all(answers).then((all) => this.scrapes.addScrape(all));
      this.scrapeRegularly();
    });
  }
}

function declareJobs(work: (tick: ClusterTick) => unknown, hasRates: boolean) {
  class Billing {
    @ClusterCron('0 2 * * *', { name: 'nightly' })
    close(tick: ClusterTick): unknown {
      return work(tick);
    }

    @OnClusterSchedule('charge', { runOn: 'any', attempts: 3, concurrency: 2 })
    charge(tick: ClusterTick): unknown {
      return work(tick);
    }

    @OnClusterSchedule('payout', { guarantee: 'atMostOnce' })
    pay(tick: ClusterTick): unknown {
      return work(tick);
    }
  }
  class Rates {
    @ClusterCron('*/20 * * * * *', { name: 'rates' })
    fetch(tick: ClusterTick): unknown {
      return work(tick);
    }
  }
  return hasRates ? [Billing, Rates] : [Billing];
}
