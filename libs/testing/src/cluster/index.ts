export {
  ClusterTestingModule,
  type ClusterTestingOptions,
  type NodesOptions,
} from './cluster-testing.module.js';
export { eventually } from './eventually.js';
export { fakeCrons, type FakeCrons, type FakeCronsOptions } from './fake-crons.js';
export { FakeLeadership, fakeLeadership, type FakeLeadershipOptions } from './fake-leadership.js';
export { fakeLocks, type FakeLocks } from './fake-locks.js';
export { fakeRateLimiter, type FakeRateLimiter } from './fake-rate-limiter.js';
export { isolatedCluster } from './isolated-cluster.js';
export type { Logging, OfApplication, OfModules } from './open-node.js';
export { TestNode, type TestDisk } from './test-node.js';
export { VirtualTime, type VirtualTimeOptions } from '@nest-cluster/core/internal';
