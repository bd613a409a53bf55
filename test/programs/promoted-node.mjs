// Prints the bytes that an answered request of Fastify leaves in the old generation of the heap.
import 'reflect-metadata';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { GCProfiler } from 'node:v8';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { ClusterModule } from '@nest-cluster/core';
import { MemoryEngine } from '@nest-cluster/testing';

const [CONNECTIONS, REQUESTS] = [16, 250];
const adapter = new FastifyAdapter();
// Each request holds 8 KB.
adapter.getInstance().get('/', ({ raw }) => turn((raw.user = Array(1_000).fill(0)).length));
const app = await NestFactory.create(
  ClusterModule.forRoot({ cluster: 'shop', engine: new MemoryEngine() }),
  adapter,
  { logger: false },
);
const { port } = (await app.listen(0, '127.0.0.1')).address();

async function sendRequests() {
  const socket = connect(port, '127.0.0.1');
  for (let sent = 0; sent < REQUESTS; sent++) {
    socket.write('GET / HTTP/1.1\r\nhost: shop\r\n\r\n');
    await once(socket, 'data');
  }
  socket.destroy();
}

const sendAll = () => Promise.all(Array.from({ length: CONNECTIONS }, sendRequests));
const readOldBytes = (heap) =>
  heap.heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space').spaceUsedSize;
const profiler = new GCProfiler();
await sendAll();
// A collection of the module keeps requests only once it is old itself.
globalThis.gc();
globalThis.gc();
profiler.start();
await sendAll();
let bytes = 0;
for (const { gcType, beforeGC, afterGC } of profiler.stop().statistics)
  if (gcType === 'Scavenge') bytes += Math.max(0, readOldBytes(afterGC) - readOldBytes(beforeGC));
process.stdout.write(String(bytes / CONNECTIONS / REQUESTS), () => process.exit());
