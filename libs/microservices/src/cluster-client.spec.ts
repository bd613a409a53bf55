import { ClusterError, type RequestOptions } from '@nest-cluster/core';
import { firstValueFrom } from 'rxjs';
import { VirtualTime } from '@nest-cluster/testing';
import { ClusterClient } from './cluster-client.js';

type Bus = ConstructorParameters<typeof ClusterClient>[0];

/** All its nodes refuse each request after `ms`, because they shut down. */
function leavingNodes(count: number, ms: number): { bus: Bus; timeouts: number[] } {
  const timeouts: number[] = [];
  const time = new VirtualTime();
  const bus = {
    runtime: time.runtime,
    handlersOf: () => Array.from({ length: count }, (_, index) => `node-${index}`),
    request: jest.fn(),
    async *stream(_node: string, _topic: string, _body: string, { timeoutMs = 0 }: RequestOptions) {
      timeouts.push(timeoutMs);
      await time.advance(ms);
      yield Promise.reject(new ClusterError('CLUSTER_NO_HANDLER', 'its handler was removed; it did not run'));
    },
  };
  return { bus: bus as unknown as Bus, timeouts };
}

describe('a request that nodes refuse because they shut down', () => {
  it('goes to the next node for the rest of its time', async () => {
    const { bus, timeouts } = leavingNodes(2, 20);
    const answer = firstValueFrom(new ClusterClient(bus, { timeoutMs: 10_000 }).send('pattern', 1));
    await expect(answer).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
    expect(timeouts).toEqual([10_000, 9_980]);
  });

  it('fails when its time is over, although more nodes are left', async () => {
    const { bus, timeouts } = leavingNodes(3, 20);
    const answer = firstValueFrom(new ClusterClient(bus, { timeoutMs: 5 }).send('pattern', 1));
    await expect(answer).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
    expect(timeouts).toEqual([5]);
  });
});
