/** Each tenant may send five newsletters a second, and none waits for those of another. */
import { ClusterCrons, OnClusterSchedule, WithRateLimit, type ClusterTick } from '@nest-cluster/core';
import { Controller, Param, ParseIntPipe, Post } from '@nestjs/common';
import { note } from './journal.js';

const tenantOf = ({ data }: { data: { tenant: string } }): string => data.tenant;

@Controller('newsletters')
export class Newsletters {
  constructor(private readonly crons: ClusterCrons) {}

  @Post(':tenant/:count')
  async order(@Param('tenant') tenant: string, @Param('count', ParseIntPipe) length: number): Promise<void> {
    const schedules = Array.from({ length }, (_, at) => ({
      name: `${tenant}-${at}`,
      delay: 0,
      data: { tenant },
    }));
    await this.crons.scheduleMany('newsletter', schedules);
  }

  @OnClusterSchedule('newsletter', { runOn: 'any', concurrencyKey: tenantOf, concurrencyPerKey: 2 })
  @WithRateLimit(tenantOf, { limit: 5, intervalMs: 1_000 })
  async send({ data }: ClusterTick<{ tenant: string }>): Promise<void> {
    note('newsletter', data);
  }
}
