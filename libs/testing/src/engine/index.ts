export { MemoryEngine, type MemoryEngineOptions } from './memory-engine.js';
export type { MemoryConnection } from './memory-connection.js';
export type { EngineFault, EngineRequest } from './memory-line.js';
export { MemoryTransaction } from './memory-transaction.js';
