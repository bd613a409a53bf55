import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule, type ScheduleDecorator } from '@nest-cluster/core';
import { Mailer } from '../services.js';

// #region printed
export interface Schedules {
  'remind-of-cart': { cart: number };
  'clean-up': undefined; // has no data
}

export const OnSchedule: ScheduleDecorator<Schedules> = OnClusterSchedule;

@Injectable()
export class Carts {
  constructor(
    private readonly crons: ClusterCrons<Schedules>,
    private readonly mailer: Mailer,
  ) {}

  async leave(user: string, cart: number): Promise<void> {
    await this.crons.schedule('remind-of-cart', { name: user, delay: '15m', data: { cart } });
  }

  @OnSchedule('remind-of-cart')
  async remind({ name, data }: ClusterTick<Schedules['remind-of-cart']>): Promise<void> {
    await this.mailer.send(name, `Cart ${data.cart}`);
  }
}
// #endregion
