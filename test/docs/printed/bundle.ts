import 'pg'; // keeps the client in the package.json that Nx generates
import { Module } from '@nestjs/common';
import { ClusterModule } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';

@Module({
  imports: [ClusterModule.forRoot({ engine: postgresEngine({ url: process.env['DATABASE_URL'] }) })],
})
export class AppModule {}
