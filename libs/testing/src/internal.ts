/** @internal For the simulator and the tests of nest-cluster. Not public: any release may change it. */
export * from './engine/index.js';
export { MemoryLeaseRegister, MemoryLeaseServer } from './conformance/memory-lease-server.js';
export { MemoryDirectory } from './conformance/memory-directory.js';
export { MemoryElection } from './conformance/memory-election.js';
export { MemoryRegistry } from './conformance/memory-registry.js';
export { MemoryStoreEngine } from './conformance/memory-store-engine.js';
export { loopbackCertificate } from './kubernetes/certificate.js';
export { Refusal } from './kubernetes/refusal.js';
export { seededRandom } from '@nest-cluster/protocol';
