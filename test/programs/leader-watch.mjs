// A node that continuously checks whether it leads, and writes the positive answers to a file: one record per
// term, { token, first, last } as three doubles, in milliseconds of the machine's monotonic clock. The file
// survives the process.
import 'reflect-metadata';
import { openSync, writeSync } from 'node:fs';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterLeadership, ClusterModule } from '@nest-cluster/core';

const ASK_MS = 2;
const RECORD_BYTES = 24;

class WatchModule {}
Module({ imports: [ClusterModule.forRoot()] })(WatchModule);

const app = await NestFactory.createApplicationContext(WatchModule, { logger: ['error'] });
app.enableShutdownHooks();
process.once('disconnect', () => void app.close().finally(() => process.exit(0)));
process.on('message', ({ block }) => {
  const end = Date.now() + block;
  while (Date.now() < end) ask();
});

const leadership = app.get(ClusterLeadership);
const file = openSync(process.env.WATCH_FILE, 'w');
const record = new Float64Array(3);
let terms = -1;

function monotonicMs() {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** The answer is true at some time between `before` and `after`, so the recorded term is never too long. */
function ask() {
  const before = monotonicMs();
  const leads = leadership.isLeader();
  const after = monotonicMs();
  if (!leads) return;
  // The lease may expire between the two calls. Then there is nothing to record.
  const { token } = leadership;
  if (token === 0) return;
  if (terms < 0 || record[0] !== token) {
    terms += 1;
    record[0] = token;
    record[1] = after;
  }
  record[2] = before;
  writeSync(file, new Uint8Array(record.buffer), 0, RECORD_BYTES, terms * RECORD_BYTES);
}

setInterval(ask, ASK_MS);
process.send?.({ port: 1 });
