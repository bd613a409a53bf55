import { ClusterModule } from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { ApolloDriver } from '@nestjs/apollo';
import { BullModule } from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { APP_FILTER, APP_GUARD } from '@nestjs/core';
import { GraphQLModule } from '@nestjs/graphql';
import { JwtModule } from '@nestjs/jwt';
import { ScheduleModule } from '@nestjs/schedule';
import { TerminusModule } from '@nestjs/terminus';
import { SentryGlobalFilter, SentryModule } from '@sentry/nestjs/setup';
import { ClsModule } from 'nestjs-cls';
import { Account } from './account.js';
import { JwtGuard, Public } from './auth.js';
import { Billing } from './billing.js';
import { Counter, CounterController, CounterGateway, CounterResolver, CounterWorker } from './counters.js';
import { DatabaseModule } from './database.js';
import { Exports } from './exports.js';
import { HealthController } from './health.js';
import { Newsletters } from './newsletters.js';
import { Imports } from './imports.js';
import { Invoices } from './invoices.js';
import { setting } from './journal.js';
import { OrderHandlers, Shipments, OrdersController } from './orders.js';
import { Reports } from './reports.js';
import { Seats, SeatsController, SeatsResolver } from './seats.js';
import { Shipping } from './shipping.js';

@Module({
  imports: [
    SentryModule.forRoot(),
    // This global module uses the cluster in its bootstrap hook, and comes first on purpose.
    DatabaseModule,
    ClusterModule.forRoot(),
    ClusterManagementModule.forRoot({ decorators: [Public()], swagger: false }),
    ClsModule.forRoot({ global: true }),
    JwtModule.register({ secret: setting('SHOP_JWT_SECRET') }),
    GraphQLModule.forRoot({ driver: ApolloDriver, autoSchemaFile: true, playground: false }),
    BullModule.forRoot({ connection: { host: '127.0.0.1', port: Number(setting('SHOP_REDIS_PORT')) } }),
    BullModule.registerQueue({ name: 'increments' }),
    ScheduleModule.forRoot(),
    TerminusModule.forRoot({ logger: false }),
  ],
  controllers: [
    Account,
    Billing,
    Imports,
    Newsletters,
    CounterController,
    Exports,
    HealthController,
    OrdersController,
    SeatsController,
    Shipping,
  ],
  providers: [
    { provide: APP_GUARD, useClass: JwtGuard },
    { provide: APP_FILTER, useClass: SentryGlobalFilter },
    ClusterHealthIndicator,
    Counter,
    CounterGateway,
    CounterResolver,
    CounterWorker,
    Invoices,
    OrderHandlers,
    Shipments,
    Reports,
    Seats,
    SeatsResolver,
  ],
})
export class AppModule {}
