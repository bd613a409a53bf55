/** Customers who log in with a cookie. */
import { promisify } from 'node:util';
import { Controller, Delete, Get, Post, Req, Session } from '@nestjs/common';
import type { Session as WebSession, Store } from 'express-session';
import { Public } from './auth.js';

type Visit = WebSession & { customer?: string };

@Public()
@Controller('account')
export class Account {
  @Post()
  logIn(@Session() visit: Visit): void {
    visit.customer = 'ada';
  }

  @Get()
  showCustomer(@Session() visit: Visit): string {
    return visit.customer ?? 'nobody';
  }

  @Delete('all')
  async logOutAll(@Req() { sessionStore }: { sessionStore: Required<Store> }): Promise<void> {
    await promisify(sessionStore.clear.bind(sessionStore))();
  }

  @Delete()
  async logOut(@Session() visit: Visit): Promise<void> {
    await promisify(visit.destroy.bind(visit))();
  }
}
