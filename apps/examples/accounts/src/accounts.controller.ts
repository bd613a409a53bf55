import { Body, Controller, Delete, Get, Param, Post, Put } from '@nestjs/common';
import { ClusterLeadership } from '@nest-cluster/core';
import { Accounts } from './accounts.js';

@Controller('accounts')
export class AccountsController {
  constructor(
    private readonly leadership: ClusterLeadership,
    private readonly accounts: Accounts,
  ) {}

  @Put(':id')
  start(@Param('id') id: string): Promise<void> {
    return this.leadership.openElection(`account:${id}`);
  }

  @Delete(':id')
  stop(@Param('id') id: string): Promise<void> {
    return this.leadership.closeElection(`account:${id}`);
  }

  @Post(':id/messages')
  send(@Param('id') id: string, @Body('text') text: string): Promise<void> {
    return this.accounts.send(id, text);
  }

  @Get()
  list(): { name: string; owner: string | null }[] {
    return this.leadership
      .listOpenElections()
      .map(({ name, leader }) => ({ name, owner: leader?.name ?? null }));
  }
}
