import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule, type ScheduleDecorator } from '@nest-cluster/core';

export interface Schedules {
  'remind-of-cart': { cart: number };
  'clean-up': undefined; // has no data
}

export const OnSchedule: ScheduleDecorator<Schedules> = OnClusterSchedule;

@Injectable()
export class Carts {
  readonly reminded: number[] = [];

  constructor(private readonly crons: ClusterCrons<Schedules>) {}

  async leave(user: string, cart: number): Promise<void> {
    await this.crons.schedule('remind-of-cart', { name: user, delay: '15m', data: { cart } });
  }

  @OnSchedule('remind-of-cart')
  remind({ data }: ClusterTick<Schedules['remind-of-cart']>): void {
    this.reminded.push(data.cart);
  }
}
