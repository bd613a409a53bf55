import { Injectable, Module } from '@nestjs/common';
import { ClusterCrons, ClusterModule, OnClusterSchedule, type ClusterTick } from '@nest-cluster/core';
import { Mailer } from './services.js';

@Injectable()
export class Signups {
  constructor(private readonly crons: ClusterCrons) {}

  async welcome(user: string, at: number): Promise<void> {
    await this.crons.schedule('welcome-mail', { name: user, at, data: user });
  }
}

@Injectable()
export class WelcomeMails {
  constructor(private readonly mailer: Mailer) {}

  @OnClusterSchedule('welcome-mail')
  async send({ data: user }: ClusterTick<string>): Promise<void> {
    await this.mailer.send(user, 'Welcome');
  }
}

@Module({ imports: [ClusterModule.forRoot()], providers: [Signups] })
export class ApiModule {}

@Module({ imports: [ClusterModule.forRoot()], providers: [WelcomeMails, Mailer] })
export class WorkerModule {}
