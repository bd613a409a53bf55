import { Module } from '@nestjs/common';
import { EventEmitterModule } from '@nestjs/event-emitter';
import { ClusterModule } from '@nest-cluster/core';
import { Ctx, On, TelegrafModule, Update } from 'nestjs-telegraf';
import { Context } from 'telegraf';
import { BotConnection } from './bot-connection';
import { DatabaseModule } from './database';
import { RulesModule } from './rules.module';

@Update()
class Commands {
  @On('text')
  handle(@Ctx() context: Context): void {
    console.log(`handled ${context.update.update_id}`);
  }
}

@Module({
  imports: [
    ClusterModule.forRoot(),
    EventEmitterModule.forRoot({ wildcard: true }),
    TelegrafModule.forRoot({
      token: process.env['BOT_TOKEN'] ?? '',
      launchOptions: false,
      options: { telegram: { apiRoot: process.env['BOT_API'] ?? '' } },
    }),
    DatabaseModule,
    RulesModule,
  ],
  // Without the provider, each follower has a shutdown hook that throws.
  providers: [Commands, ...(process.env['WITHOUT_BOT'] ? [] : [BotConnection])],
})
export class AppModule {}
