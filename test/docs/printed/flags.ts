import { Injectable } from '@nestjs/common';
import { OnStoreDeleted, OnStoreWritten, StoreDeletedEvent, StoreWrittenEvent } from '@nest-cluster/core';

@Injectable()
export class FlagChanges {
  readonly lines: string[] = [];

  @OnStoreWritten('flag:*')
  noteWrite({ key, value }: StoreWrittenEvent): void {
    this.lines.push(`${key} is ${String(value)}`);
  }

  @OnStoreDeleted('flag:*')
  noteDelete({ key }: StoreDeletedEvent): void {
    this.lines.push(`${key} is gone`);
  }
}
