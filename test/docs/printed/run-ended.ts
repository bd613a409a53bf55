import { Injectable } from '@nestjs/common';
import { CronEndedEvent, OnCronEnded } from '@nest-cluster/core';
import { AuditLog } from '../services.js';

@Injectable()
export class Audit {
  constructor(private readonly auditLog: AuditLog) {}

  // #region printed
  @OnCronEnded('remind')
  async note({ run }: CronEndedEvent): Promise<void> {
    await this.auditLog.write(`${run.name}: attempt ${run.attempt} is ${run.result}`);
  }
  // #endregion
}
