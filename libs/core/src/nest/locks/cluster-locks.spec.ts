import {
  ClusterError,
  type Register,
  type RegisterOperation,
  type RegisterOutcome,
} from '@nest-cluster/protocol';
import type { Cluster } from '../cluster.js';
import type { Decided, Decisions } from '../coordination/decisions.js';
import { NODE_RUNTIME } from '../../ports/runtime.js';
import { ClusterLocks } from './cluster-locks.js';
import type { LocalNode } from '../node/local-node.js';

const TTL_MS = 300;
const node = { register: jest.fn() } as unknown as LocalNode;

describe('ClusterLocks', () => {
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());

  it('never return a lock whose time to live ended while the answer was under way (X1)', async () => {
    // A partition delays the answers to the first write and to its renewal.
    const delays = [TTL_MS / 2, TTL_MS + 1, 0, 0];
    const operations: RegisterOperation['type'][] = [];
    let revision = 0;
    const execute = (operation: RegisterOperation): Promise<Decided> => {
      operations.push(operation.type);
      jest.advanceTimersByTime(delays.shift() ?? 0);
      if (operation.type === 'write') revision++;
      const register = { value: '', ttlMs: TTL_MS, revision };
      return Promise.resolve({ type: 'done', register, version: revision } satisfies RegisterOutcome);
    };
    const decisions = { execute, registers: {}, runtime: NODE_RUNTIME } as unknown as Decisions;
    const locks = new ClusterLocks(decisions, { self: { name: 'a' } } as unknown as Cluster, node);
    const lock = await locks.acquire('job', { ttlMs: TTL_MS });
    expect(operations).toEqual(['write', 'renew', 'delete', 'write']);
    expect(lock).toMatchObject({ isHeld: true, token: 2 });
    expect(locks.counters()).toMatchObject({ held: 1, lost: 0 });
    await lock?.release();
  });

  it('release a lock that a failed call got, and one whose release failed, when there is a quorum again (X3)', async () => {
    let hasQuorum = true;
    let register: Register | undefined;
    const execute = (operation: RegisterOperation): Promise<Decided> => {
      if (operation.type === 'write' && register === undefined)
        register = { value: operation.value, ttlMs: operation.ttlMs, revision: 1 };
      const unknown = new ClusterError('CLUSTER_QUORUM_UNAVAILABLE', 'no answer');
      if (!hasQuorum) return Promise.reject(unknown);
      if (operation.type === 'delete') register = undefined;
      return Promise.resolve({ type: 'done', register, version: 1 });
    };
    const decisions = { execute, registers: {}, runtime: NODE_RUNTIME } as unknown as Decisions;
    const locks = new ClusterLocks(decisions, { self: { name: 'a' } } as unknown as Cluster, node);
    const lock = await locks.acquire('job', { ttlMs: 3_600_000 });
    for (const fails of [() => lock?.release(), () => locks.acquire('job', { ttlMs: 3_600_000 })]) {
      hasQuorum = false;
      const failed = Promise.allSettled([fails()]);
      await jest.advanceTimersByTimeAsync(60_000);
      await failed;
      expect(register).toBeDefined();
      hasQuorum = true;
      await jest.advanceTimersByTimeAsync(1_000);
      expect(register).toBeUndefined();
    }
  });
});
