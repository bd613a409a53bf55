import { Injectable } from '@nestjs/common';
import { LeadershipAcquiredEvent, OnLeadershipAcquired } from '@nest-cluster/core';
import { InjectBot } from 'nestjs-telegraf';
import { Telegraf } from 'telegraf';

@Injectable()
export class BotConnection {
  private readonly stop: () => void;

  constructor(@InjectBot() private readonly bot: Telegraf) {
    // The module calls stop() at each shutdown, and that throws on a node that has never led.
    this.stop = bot.stop.bind(bot);
    bot.stop = () => undefined;
  }

  @OnLeadershipAcquired()
  async poll({ signal }: LeadershipAcquiredEvent): Promise<void> {
    // The signal may abort while launch() connects, when stop() does not work yet.
    const watch = setInterval(() => signal.aborted && this.tryToStop(), 50);
    try {
      await this.bot.launch(); // resolves when the bot has stopped
    } finally {
      clearInterval(watch);
    }
  }

  private tryToStop(): void {
    try {
      this.stop();
    } catch {
      // The bot is not running yet.
    }
  }
}
