import { Controller, Get, Module, type OnModuleInit, Param, Post } from '@nestjs/common';
import { EventEmitter2, OnEvent } from '@nestjs/event-emitter';
import { Cluster } from '@nest-cluster/core';
import { ChangesController, RuleChanged } from './changes.controller';
import { Database, RELEASE } from './database';
import { ProgressController } from './progress.controller';

@Controller()
class RulesController implements OnModuleInit {
  private release = 0;

  constructor(
    private readonly database: Database,
    private readonly emitter: EventEmitter2,
    private readonly cluster: Cluster,
  ) {}

  async onModuleInit(): Promise<void> {
    const { rows } = await this.database.pool.query(`select release from rules_${RELEASE}`);
    this.release = rows[0].release;
  }

  @Get('status')
  readStatus(): object {
    return { release: this.release, state: this.cluster.state, leads: this.cluster.self.leader };
  }

  @Post('rules/:id')
  change(@Param('id') id: string): void {
    this.emitter.emit('rules.changed', new RuleChanged(id));
  }

  // One mail for each change, so this listener stays as it is.
  @OnEvent('rules.changed')
  mail({ id }: RuleChanged): void {
    console.log(`mailed ${id}`);
  }
}

@Module({ controllers: [RulesController, ChangesController, ProgressController] })
export class RulesModule {}
