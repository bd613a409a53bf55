/** Jobs as people write them: one blocks the event loop for a minute, and one outlasts a deploy. */
import { setTimeout as pause } from 'node:timers/promises';
import { ClusterCron, ClusterCrons, ClusterStore, type ClusterTick, PostponeError } from '@nest-cluster/core';
import { Controller, Param, Post } from '@nestjs/common';
import { note } from './journal.js';

const LEAP_DAY = '0 0 29 2 *';

@Controller('exports')
export class Exports {
  constructor(
    private readonly crons: ClusterCrons,
    private readonly store: ClusterStore,
  ) {}

  @Post('finish')
  finish(): Promise<void> {
    return this.store.set('archive-is-complete', true);
  }

  @Post(':job')
  start(@Param('job') job: string): Promise<void> {
    return this.crons.run(job);
  }

  @ClusterCron(LEAP_DAY, { name: 'spreadsheet' })
  writeSpreadsheet({ attempt }: ClusterTick): void {
    note('spreadsheetBegan', { attempt });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);
    note('spreadsheet');
  }

  @ClusterCron(LEAP_DAY, { name: 'upload', attempts: 1 })
  uploadArchive({ attempt }: ClusterTick): void {
    if (!this.store.has('archive-is-complete')) throw new PostponeError('1s');
    note('upload', { attempt });
  }

  @ClusterCron(LEAP_DAY, { name: 'archive', attempts: 1 })
  async writeArchive({ attempt, signal }: ClusterTick): Promise<void> {
    note('archiveBegan', { attempt });
    while (!this.store.has('archive-is-complete')) await pause(200, undefined, { signal });
    note('archive');
  }
}
