import { Module } from '@nestjs/common';
import { ClusterModule, dns } from '@nest-cluster/core';

// #region printed
@Module({ imports: [ClusterModule.forRoot({ strategy: dns({ query: 'shop.internal' }), size: 3 })] })
export class AppModule {}
// #endregion
