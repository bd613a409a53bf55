import { Inject, Injectable } from '@nestjs/common';
import { REQUEST } from '@nestjs/core';
import { ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class CurrentTenant {
  readonly id: string;

  constructor(@Inject(REQUEST) request: ClusterTick<{ tenant: string }> | { tenant: string }) {
    this.id = request instanceof ClusterTick ? request.data.tenant : request.tenant;
  }
}

@Injectable()
export class Statements {
  constructor(private readonly tenant: CurrentTenant) {}

  @OnClusterSchedule('statement')
  write({ name }: ClusterTick): void {
    console.log(`writing ${name} for ${this.tenant.id}`);
  }
}
