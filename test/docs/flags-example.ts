import { Injectable } from '@nestjs/common';
import { OnStoreDeleted, OnStoreWritten, StoreDeletedEvent, StoreWrittenEvent } from '@nest-cluster/core';
import { AuditLog } from './services.js';

@Injectable()
export class FlagChanges {
  constructor(private readonly auditLog: AuditLog) {}

  @OnStoreWritten('flag:*')
  async noteWrite({ key, value }: StoreWrittenEvent): Promise<void> {
    await this.auditLog.write(`${key} is ${String(value)}`);
  }

  @OnStoreDeleted('flag:*')
  async noteDelete({ key }: StoreDeletedEvent): Promise<void> {
    await this.auditLog.write(`${key} is gone`);
  }
}
