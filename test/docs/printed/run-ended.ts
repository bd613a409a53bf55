import { Injectable } from '@nestjs/common';
import { CronEndedEvent, OnCronEnded } from '@nest-cluster/core';

@Injectable()
export class Audit {
  readonly lines: string[] = [];

  @OnCronEnded('remind')
  note({ run }: CronEndedEvent): void {
    this.lines.push(`${run.name}: attempt ${run.attempt} is ${run.result}`);
  }
}
