import { Module } from '@nestjs/common';
import { ClusterModule } from '@nest-cluster/core';
import { AccountsController } from './accounts.controller.js';
import { Accounts } from './accounts.js';

@Module({
  imports: [ClusterModule.forRoot()],
  controllers: [AccountsController],
  providers: [Accounts],
})
export class AppModule {}
