/** The routes and the jobs that the test adds to each application. */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Controller, Get, Injectable, Module, Param, Post } from '@nestjs/common';
import {
  Cluster,
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterStore,
  OnClusterSchedule,
  type ClusterTick,
} from '@nest-cluster/core';
import { RELEASE } from './release.js';
import { tellWitness } from './tell.js';

const BEAT_MS = 250;

// The test can make the loading last, as that of a large application does on a busy machine.
while ((await tellWitness({ type: 'loading' })) === 'hold') await sleep(BEAT_MS);

@Controller('ledger')
class LedgerController {
  constructor(
    private readonly store: ClusterStore,
    private readonly crons: ClusterCrons,
  ) {}

  @Post('write/:id')
  async writeEntry(@Param('id') id: string): Promise<void> {
    await this.store.set(`ledger:${id}`, 1);
  }

  @Post('count/:id')
  raiseCount(): Promise<number | undefined> {
    return this.store.update<number>('ledger-count', (count = 0) => count + 1);
  }

  @Post('schedule/:id')
  async makeSchedule(@Param('id') id: string): Promise<void> {
    await this.crons.schedule('ledger', { name: id, delay: '3s', data: id });
  }

  @Get('entries')
  listEntries(): string[] {
    return Array.from(this.store.keys('ledger:*'), (key) => key.slice('ledger:'.length));
  }

  @Post('kill')
  killProcess(): void {
    process.kill(process.pid, 'SIGKILL');
  }
}

@Injectable()
class LedgerWork {
  constructor(
    private readonly cluster: Cluster,
    private readonly leadership: ClusterLeadership,
  ) {}

  @OnClusterSchedule('ledger')
  async runSchedule({ data }: ClusterTick<string>): Promise<void> {
    await sleep(200);
    await tellWitness({ type: 'run', work: `schedule ${data}` });
  }

  @ClusterCron('*/2 * * * * *', { name: 'ledger-tick', missed: 'each' })
  async runTick({ scheduledAt }: ClusterTick): Promise<void> {
    await tellWitness({ type: 'run', work: `tick ${scheduledAt}` });
  }

  async onApplicationBootstrap(): Promise<void> {
    setInterval(() => void this.sendBeat().catch(() => undefined), BEAT_MS).unref();
    if (RELEASE !== 'bad') return;
    await sleep(3_000);
    await tellWitness({ type: 'failing' });
    throw new Error('This release fails after its node has started.');
  }

  private async sendBeat(): Promise<void> {
    const { cluster, leadership } = this;
    const from = Date.now();
    const token = leadership.isLeader() ? leadership.token : undefined;
    await tellWitness({
      type: 'beat',
      hostname: hostname(),
      isGreen: cluster.state === 'green',
      nodes: cluster.nodes.filter(({ up }) => up).length,
      losses: cluster.losses.length,
      lead: typeof token === 'number' ? { token, from } : undefined,
    });
  }
}

@Module({ controllers: [LedgerController], providers: [LedgerWork] })
class LedgerModule {}

/** One call at the end of a module's file is enough, so the rest of the application stays as it is shipped. */
export function addLedger(module: object): void {
  const imports = (Reflect.getMetadata('imports', module) ?? []) as readonly unknown[];
  Reflect.defineMetadata('imports', [...imports, LedgerModule], module);
}
