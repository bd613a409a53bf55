/** An import whose process dies after the first writes. */
import { createReadStream } from 'node:fs';
import { ClusterStore } from '@nest-cluster/core';
import { Body, Controller, Post } from '@nestjs/common';

@Controller('imports')
export class Imports {
  constructor(private readonly store: ClusterStore) {}

  @Post('crash')
  async crashInImport(@Body('file') file: string): Promise<void> {
    await this.store.import(() => createReadStream(file), {
      onProgress: ({ written }) => void (written > 0 && process.kill(process.pid, 'SIGKILL')),
    });
  }
}
