/** Errors and answers that must look the same on every replica, behind a catch-all filter. */
import { ClusterStore, LeaderOnly } from '@nest-cluster/core';
import {
  ClassSerializerInterceptor,
  Controller,
  Get,
  Injectable,
  NotFoundException,
  Param,
  Post,
  UseInterceptors,
} from '@nestjs/common';
import { Args, Mutation, Resolver } from '@nestjs/graphql';
import { Exclude } from 'class-transformer';
import { note } from './journal.js';

class Guest {
  readonly name = 'ada';
  @Exclude()
  readonly password = 'hidden';
}

@Injectable()
export class Seats {
  constructor(private readonly store: ClusterStore) {}

  async bookSeat(seat: string): Promise<boolean> {
    await this.store.set(`seat:${seat}`, true, { if: 'absent' });
    return true;
  }

  @LeaderOnly({ forward: true })
  async findGuest(name: string): Promise<Guest> {
    note('forwarded');
    if (name !== 'ada') throw new NotFoundException(`No guest is called ${name}.`);
    return new Guest();
  }
}

@Controller()
export class SeatsController {
  constructor(private readonly seats: Seats) {}

  @Post('seats/:seat')
  bookSeat(@Param('seat') seat: string): Promise<boolean> {
    return this.seats.bookSeat(seat);
  }

  @Get('guests/:name')
  @UseInterceptors(ClassSerializerInterceptor)
  async findGuest(@Param('name') name: string): Promise<Guest | { missing: string }> {
    try {
      return await this.seats.findGuest(name);
    } catch (error) {
      if (error instanceof NotFoundException) return { missing: error.message };
      throw error;
    }
  }
}

@Resolver()
export class SeatsResolver {
  constructor(private readonly seats: Seats) {}

  @Mutation(() => Boolean)
  bookSeat(@Args('seat') seat: string): Promise<boolean> {
    return this.seats.bookSeat(seat);
  }
}
