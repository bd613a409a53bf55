import { Logger } from '@nestjs/common';
import { MemoryStoreEngine } from '../src/conformance/memory-store-engine.js';
import { storeConformance } from '../src/conformance/store-conformance.js';

beforeAll(() => Logger.overrideLogger(false));
afterAll(() => Logger.overrideLogger(['log', 'warn', 'error']));

storeConformance('of the nodes', () => ({ store: {} }));

storeConformance('in memory', () => {
  const engine = new MemoryStoreEngine(20);
  const setAvailable = (isAvailable: boolean) => () => void (engine.isAvailable = isAvailable);
  return { store: engine, outage: { begin: setAvailable(false), end: setAvailable(true) } };
});
