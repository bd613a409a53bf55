import { ClusterError } from '@nest-cluster/protocol';
import * as fc from 'fast-check';
import { NODE_RUNTIME } from '../../support/runtime.js';
import { PendingWrites } from './pending-writes.js';

it('resolves exactly the answered operations, in whatever order they end, and rejects the rest', () =>
  fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 9 })), async (answered) => {
      const pending = new PendingWrites(NODE_RUNTIME);
      const results = Promise.allSettled(Array.from({ length: 8 }, () => pending.begin()));
      for (const id of answered) pending.done(id);
      pending.failAll(new ClusterError('CLUSTER_STOPPED', 'stopped'));
      for (const [at, { status }] of (await results).entries())
        expect(status).toBe(answered.includes(at + 1) ? 'fulfilled' : 'rejected');
    }),
  ));
