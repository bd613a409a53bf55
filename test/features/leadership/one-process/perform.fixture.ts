/** Runs a program in virtual time, on plain Nest or as three replicas, and notes what it sees. */
import { Inject, Injectable, type INestApplicationContext, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type * as Schedule from '@nestjs/schedule';
import {
  ClusterBus,
  ClusterLeadership,
  ClusterStore,
  LeaderOnly,
  OnClusterMessage,
  OnStoreWritten,
} from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { seededRandom } from '@nest-cluster/protocol';
import { ClusterTestingModule, VirtualTime } from '@nest-cluster/testing';
import type * as Cron from 'cron';
import { followRealTime, followVirtualTime } from '../../../support/global-timers.js';
import { TICK_MS, ZERO, type Program, type Step, type StepName } from './programs.fixture.js';

/** One version of `@nestjs/schedule`, with its `cron`. */
export type Packages = typeof Schedule & typeof Cron;
export type Setup = 'one process' | 'mesh' | 'engine';

export interface Note {
  readonly what: 'startRun' | 'run' | 'callback' | 'answer' | 'stopped' | 'flags' | 'cut';
  /** In milliseconds after `ZERO`. */
  readonly at: number;
  readonly text: string;
}

/** `ClusterTestingModule` starts its nodes so long before its date, in milliseconds. */
const STARTUP_MS = 10_000;
/** The timers of the replicas are late by up to so many milliseconds. */
const LATE_MS = 120;

interface Replica {
  readonly app: INestApplicationContext;
  readonly registry: Schedule.SchedulerRegistry;
  readonly service: { run(): Promise<void>; other(): Promise<void> };
  /** What Nest has mounted for a `@Cron()`. */
  readonly job: Cron.CronJob;
}

type Time = Pick<VirtualTime, 'now' | 'advance' | 'finish'>;

export class Performance {
  private readonly notes: Note[] = [];
  /** The times at which the current runs began. */
  private readonly running = new Set<{ readonly at: number }>();
  private readonly isCluster: boolean;
  private runtime: Runtime | undefined;
  private isClosing = false;

  constructor(
    private readonly program: Program,
    private readonly setup: Setup,
    private readonly packages: Packages,
  ) {
    this.isCluster = setup !== 'one process';
  }

  async perform(): Promise<Note[]> {
    try {
      const { time, replicas } = await this.start();
      for (const step of this.program.steps) {
        await time.advance(ZERO + step.at - time.now);
        this.makeStep(step, replicas);
      }
      await time.advance(ZERO + this.program.closeAt - time.now);
      const running = [...this.running];
      this.isClosing = true;
      await time.finish(Promise.all(replicas.map(({ app }) => app.close())));
      for (const run of running)
        if (this.running.has(run)) this.notes.push({ what: 'cut', at: run.at, text: '' });
      return this.notes;
    } finally {
      followRealTime();
    }
  }

  private get now(): number {
    return (this.runtime?.wall() ?? NaN) - ZERO;
  }

  private note(what: Note['what'], text = '', at = this.now): void {
    if (!this.isClosing) this.notes.push({ what, at, text });
  }

  private follow(runtime: Runtime): void {
    const random = seededRandom(this.program.seed);
    this.runtime = runtime;
    followVirtualTime(runtime, () => (this.isCluster ? Math.floor(random() * LATE_MS) : 0));
  }

  private async start(): Promise<{ time: Time; replicas: Replica[] }> {
    const { ScheduleModule, SchedulerRegistry } = this.packages;
    const { seed, kind } = this.program;
    const Service = this.defineService();
    const describe = (app: INestApplicationContext): Replica => {
      const registry = app.get(SchedulerRegistry);
      return {
        app,
        registry,
        service: app.get(Service),
        job: (kind === 'cron' && registry.getCronJob('job')) as Cron.CronJob,
      };
    };

    if (this.setup === 'one process') {
      const time = new VirtualTime({ seed, now: ZERO - STARTUP_MS });
      this.follow(time.runtime);
      const root = { module: class App {}, imports: [ScheduleModule.forRoot()], providers: [Service] };
      const app = await time.finish(NestFactory.createApplicationContext(root, { logger: false }));
      return { time, replicas: [describe(app)] };
    }
    const clock: Provider = {
      provide: 'clock',
      inject: [RUNTIME],
      useFactory: (runtime: Runtime) => this.follow(runtime),
    };
    const cluster = await ClusterTestingModule.start({
      seed,
      now: ZERO,
      backend: this.setup,
      module: (node) => ({ imports: [node, ScheduleModule.forRoot()], providers: [clock, Service] }),
    });
    return { time: cluster, replicas: cluster.nodes.map(({ app }) => describe(app)) };
  }

  private async run(): Promise<void> {
    const { runMs, throws } = this.program;
    // When the runs of the start begin depends on the first election.
    if (this.now < 0) return this.note('startRun', '', 0);
    const run = { at: this.now };
    this.note('run', `beside ${this.running.size}`);
    this.running.add(run);
    if (runMs > 0) await new Promise<void>((resolve) => this.runtime?.after(runMs, resolve));
    this.running.delete(run);
    if (throws) throw new Error('no ledger');
  }

  private defineService(): new (registry: Schedule.SchedulerRegistry) => Replica['service'] {
    const { Cron, Interval, Timeout, SchedulerRegistry } = this.packages;
    const { kind, when, options, hook, caller } = this.program;
    const none: MethodDecorator = () => undefined;
    const inCluster = (decorator: MethodDecorator): MethodDecorator => (this.isCluster ? decorator : none);
    const timer = {
      cron: () => Cron(String(when), { name: 'job', ...options }),
      interval: () => Interval('job', Number(when)),
      timeout: () => Timeout('job', Number(when)),
    }[kind]();
    const otherTimer =
      caller && { cron: Cron('7 * * * * *'), interval: Interval(21_000), timeout: Timeout(1) }[caller];
    const run = (): Promise<void> => this.run();

    @Injectable()
    class Service {
      constructor(@Inject(SchedulerRegistry) private readonly registry: Schedule.SchedulerRegistry) {}

      @timer
      @inCluster(LeaderOnly())
      async run(): Promise<void> {
        await run();
      }

      @(otherTimer ?? none)
      async other(): Promise<void> {
        await this.run().catch(() => undefined);
      }

      @inCluster(OnStoreWritten('order'))
      @inCluster(OnClusterMessage('order'))
      listen(): void {
        void this.other();
      }

      async onApplicationBootstrap(): Promise<void> {
        for (const act of hook)
          await (act === 'call'
            ? this.run()
            : this.registry.getCronJob('job')[act === 'fire' ? 'fireOnTick' : act]());
      }
    }
    return Service;
  }

  /** A call of the registry changes one process, so each replica makes it. */
  private makeStep({ name, at, node }: Step, replicas: readonly Replica[]): void {
    const { CronJob, CronTime } = this.packages;
    const { kind } = this.program;
    const leads = ({ app }: Replica): boolean => !this.isCluster || app.get(ClusterLeadership).isLeader();
    const one = replicas[node % replicas.length] as Replica;
    const onAll = (act: (replica: Replica) => unknown) => (): void =>
      replicas.forEach((each) => void act(each));
    const remove = ({ registry }: Replica): void => {
      const method = (
        { cron: 'deleteCronJob', interval: 'deleteInterval', timeout: 'deleteTimeout' } as const
      )[kind];
      if (registry.doesExist(kind, 'job')) registry[method]('job');
    };
    const addCron = ({ registry, service }: Replica, entry: string, cronTime: string): void =>
      registry.addCronJob(entry, CronJob.from({ cronTime, onTick: () => service.other(), start: true }));
    const steps: Record<StepName, () => unknown> = {
      call: () =>
        one.service.run().then(
          () => this.note('answer', 'done'),
          (error: Error) => this.note('answer', error.message),
        ),
      fire: () => one.job.fireOnTick(),
      fireAdded: () => {
        for (const each of replicas) addCron(each, `yearly-${at}`, '0 0 1 1 *');
        return one.registry.getCronJob(`yearly-${at}`).fireOnTick();
      },
      addOnOne: () => addCron(one, `own-${at}`, '19 * * * * *'),
      write: () => (this.isCluster ? one.app.get(ClusterStore).set('order', at) : one.service.other()),
      publish: () => (this.isCluster ? one.app.get(ClusterBus).publish('order', at) : one.service.other()),
      // A leader keeps its lease until its runs have ended.
      stepDown: onAll(
        ({ app }) => this.isCluster && this.running.size === 0 && app.get(ClusterLeadership).stepDown(),
      ),
      stop: onAll(async (replica) => {
        const isLeader = leads(replica);
        await replica.job.stop();
        if (isLeader) this.note('stopped');
      }),
      // `cron` refuses to start a job whose date has passed.
      start: onAll(
        ({ job }) => (job.cronTime.realDate && Number(job.cronTime.source) < Date.now()) || job.start(),
      ),
      setTime: onAll(({ job }) => job.setTime(new CronTime('*/8 * * * * *'))),
      setDate: onAll(({ job }) => job.setTime(new CronTime(new Date(ZERO + at - 1_000 + 2 * TICK_MS)))),
      addCallback: onAll(({ job }) => job.addCallback(() => this.note('callback'))),
      delete: onAll(remove),
      replace: onAll((replica) => (remove(replica), addCron(replica, 'job', '15,23 * * * * *'))),
      addAgain: onAll((replica) => (remove(replica), replica.registry.addCronJob('job', replica.job))),
      addInterval: onAll(({ registry, service }) =>
        registry.addInterval(
          `more-${at}`,
          setInterval(() => void service.other(), 13_000),
        ),
      ),
      addTimeout: onAll(({ registry, service }) => {
        const act = (): void => (registry.deleteTimeout(`once-${at}`), void service.other());
        registry.addTimeout(`once-${at}`, setTimeout(act, 5_000));
      }),
      peek: onAll(
        (replica) =>
          leads(replica) && this.note('flags', `${replica.job.isActive} ${replica.job.isCallbackRunning}`),
      ),
    };
    void steps[name]();
  }
}
