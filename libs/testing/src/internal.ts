/** @internal For the simulator and the tests of nest-cluster. Not public: any release may change it. */
export * from './engine/index.js';
export { MemoryLeaseRegister, MemoryLeaseServer } from './conformance/memory-lease-server.js';
