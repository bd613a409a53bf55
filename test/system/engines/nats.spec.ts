/** Leadership and discovery with a real NATS server. */
import { Logger } from '@nestjs/common';
import { natsConformance } from './nats-conformance.js';
import { describeNats, startNats } from './nats-server.js';
import type { ServerProcess } from './server-process.js';

describeNats('NATS', () => {
  let server: ServerProcess;

  beforeAll(async () => {
    Logger.overrideLogger(false);
    server = await startNats();
  });
  afterAll(async () => {
    Logger.overrideLogger(['log', 'warn', 'error']);
    await server?.close();
  });

  natsConformance(() => [server]);
});
